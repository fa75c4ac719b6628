export { createAuthority, createCertificate, type Issued } from "./issue.ts";
