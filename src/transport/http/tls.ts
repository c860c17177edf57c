/** Validates certificates and keys. Given a bad one, `fetch` would report a bad URL. */
import type { HttpEndpoint, Secret } from "../../core/http.ts";
import { readSecret, SecretError } from "./secrets.ts";

export type TlsFiles = Partial<Record<keyof HttpEndpoint["tls"], string>>;

export function loadTls({ ca, cert, key }: HttpEndpoint["tls"]): TlsFiles {
  if (ca === undefined && cert === undefined) return {};

  const { X509Certificate, createPrivateKey } = process.getBuiltinModule("node:crypto");
  const certificate = (secret: Secret) =>
    load(secret, "a PEM certificate", (pem) => new X509Certificate(pem));
  const trust = ca === undefined ? {} : { ca: certificate(ca).pem };
  if (cert === undefined || key === undefined) return trust;

  const client = certificate(cert);
  const privateKey = load(key, "an unencrypted PEM private key", createPrivateKey);
  if (!client.parsed.checkPrivateKey(privateKey.parsed))
    throw new SecretError(key, "does not match the certificate in tls.cert");
  return { ...trust, cert: client.pem, key: privateKey.pem };
}

function load<Parsed>(
  secret: Secret,
  expected: string,
  parse: (pem: string) => Parsed,
): { pem: string; parsed: Parsed } {
  const pem = readSecret(secret);
  try {
    return { pem, parsed: parse(pem) };
  } catch {
    const hint = "file" in secret ? "" : "; for a path, write { file: PATH }";
    throw new SecretError(secret, `is not ${expected}${hint}`);
  }
}
