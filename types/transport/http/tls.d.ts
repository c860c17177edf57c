/** Validates certificates and keys. Given a bad one, `fetch` would report a bad URL. */
import type { Endpoint } from "../../core/http.js";
export type TlsFiles = Partial<Record<keyof Endpoint["tls"], string>>;
export declare function loadTls({ ca, cert, key }: Endpoint["tls"]): TlsFiles;
