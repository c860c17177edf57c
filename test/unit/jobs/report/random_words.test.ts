/** Which words of a job's output a report shortens. */
import { expect, test } from "bun:test";
import { withShortRandomWords } from "../../../../src/jobs/report/random_words.ts";

test.each([
  ["/ping/3f2b8c1e-37f6-46f0-9b23-c6f5da2cec25/2", "/ping/3f2b8c1e…/2"],
  ["snapshot-4bba301e9c7d52f8a6e3b0c1d94f7e28", "snapshot-4bba301e…"],
  ["https://host/4bba301e9c7d52f8a6e3b0c1d94f7e28.ics", "https://host/4bba301e….ics"],
  ["4bba301e9c7d52f8a6e3b0c1d94f7e28.example.com", "4bba301e….example.com"],
  ["url: /dev/q7Zk2LmP9xWv4RtY8uBn/a.json", "url: /dev/q7Zk2LmP…/a.json"],
  ["sha256:4BBA301E9C7D52F8A6E3B0C1D94F7E285A6C3B1F", "sha256:4BBA301E…"],
  ["url: /services/T01/B02/q7Zk2LmP9xWv4RtY8uBnKdWs (", "url: /services/T01/B02/q7Zk2LmP… ("],
  [
    "http://host:8080/hooks/incoming/team/q7Zk2LmP9xWv4RtY8uBn",
    "http://host:8080/hooks/incoming/team/q7Zk2LmP…",
  ],
  ["/bot123:AAHq7Zk_2LmP9xWv4-RtY8uBn0aSdFgHj1K/send", "/bot123:AAHq7Zk_…/send"],
  ["'sk_live_q7Zk2LmP9xWv4RtY8uBn'", "'sk_live_…'"],
  ["bot-1234567890123-1234567890123-qZkLmPxWv4RtYuBnKdWs", "bot-1234…"],
  ["tk_x7k2m9qv4rt8bn0sd3fg6hj1w5zpc", "tk_x7k2m…"],
  ["id wJq7rXUtn/K7MDqNG/bPxRf9CY+x2Lm/P9xWv4Rt", "id wJq7rXUt…"],
  ["?sig=Zm9vQmFy%2Fq7Zk2LmP9%2BxWv4RtY8u&a=1", "?sig=Zm9vQmFy…&a=1"],
  ["eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.q7Zk2LmP9xWv4RtY8uBn", "eyJhbGci….q7Zk2LmP…"],
])("%s is shortened", (output, shown) => {
  expect(withShortRandomWords(output, "/")).toBe(shown);
});

test.each([
  "q7Zk2LmP9xWv4RtY8uB",
  "commit 4bba301e9c7d",
  "tar: 3f2b8c1e-37f6-46f0-9b23-c6f5da2cec25.jpg: Cannot open",
  "'photos/3f2b8c1e-37f6-46f0-9b23-c6f5da2cec25/März.HEIC'",
  "s3://bucket/snapshot-4bba301e9c7d52f8a6e3b0c1d94f7e28.tar.gz",
  "/var/uploads/3f2b8c1e-37f6-46f0-9b23-c6f5da2cec25",
  "usr/q7Zk2LmP9xWv4RtY8uBn",
  "DSC01234_20260314T031502Z.jpg",
  "db_2026-03-14T12h30m05s_full.sql.gz",
  "Lecture_S01E02_1080p_x264_AAC.mkv",
  "Jahresabschluss2025_FinalV2.xlsx",
  "numpy-1.26.4-cp311-cp311-manylinux_2_17_x86_64.manylinux2014_x86_64.whl",
  "linux-image-6.1.0-18-amd64_6.1.76-1_amd64.deb",
  "libboost-program-options1.74.0=1.74.0+ds1-21",
  "java.lang.ArrayIndexOutOfBoundsException",
  "AWS4SignerForChunkedUploadV2",
  "src/main/java/com/shop/Ec2InstanceProfileV2/Main",
  "billing-worker-7d9f8b6c5d-x2k9p",
  "ERR_SSL_TLSV1_ALERT_UNKNOWN_CA",
])("%s stays whole", (name) => {
  expect(withShortRandomWords(name, "/")).toBe(name);
});
