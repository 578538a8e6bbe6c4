/** Bounds of the certificates, keys and handshakes that OpenSSL may get. */

/** Longest time by which a certificate can begin in the future, because the clock of its issuer can be ahead. */
export const certificateEarlyMsMax = 10_000;

/** Length of `tls.crt`, `tls.key` and `ca.crt`. Nodes ignore longer files (`configurationFileBytesMax`), so the operator must report them. */
export const certificateFileBytesMax = 512 * 1024;

/** The subject or issuer of a certificate. Ordinary ones have up to 200 bytes. */
export const certificateNameBytesMax = 1024;

/** Its sources of revocation lists. Ordinary ones have up to three. OpenSSL can copy the issuer for each. */
export const distributionPointsMax = 8;

/** Length of a commented line with the `BEGIN` of a certificate. OpenSSL begins a new line after 254 bytes. */
export const commentedBeginBytesMax = 200;

/** Length of a private key other than RSA, in the format DER. The longest usual one, ECDSA with P-521, has 241 bytes. */
export const shortKeyBytesMax = 512;

/**
 * Length of a private RSA key in the format DER. Longer: a key with thousands of primes needs much memory.
 * Keys of 16,384 bits (9.3 kB) pass, so that the check of the chain can name the limit of 8,192 bits.
 */
export const rsaKeyBytesMax = 10 * 1024;

/** Blocks of `tls.key` other than certificates. A usual file has the key, and perhaps its parameters. */
export const keyBlocksMax = 4;

/** Certificates of one chain. Ordinary ones have up to four. Each signature can take 5 ms. */
export const chainCertificatesMax = 10;

/** Bytes of all certificates of one chain. OpenSSL refuses a message of more than 100 KiB, which also contains their lengths. */
export const chainBytesMax = 99 * 1024;

/** Records until the end of a chain. Enough for 16 KiB in records of 256 bytes. More: decryption takes longer. */
export const chainRecordsMax = 80;

/**
 * Input from an untrusted server that is no data. OpenSSL accepts a chain of 100 KiB, and the last record can be incomplete.
 * More: changes of keys take longer, about 0.6 ms for each KiB.
 */
export const overheadBytesMax = 128 * 1024;

/** RSA keys in a chain: 8,192 and 32 bits, and a byte for the sign. Larger: signatures take longer. */
export const rsaModulusBytesMax = 1025;
export const rsaExponentBytesMax = 5;

/**
 * The bytes of a chain's alternative names, times those of its name constraints. OpenSSL compares each name
 * with each constraint, and parses a URI again each time. That takes up to 40 ms at this bound.
 */
export const constrainedBytePairsMax = 512 * 4096;
