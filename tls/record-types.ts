/** The first byte of a record of TLS (RFC 8446, section 5.1). */

export const changeCipherRecord = 0x14;
/** Also the first byte of a TLS connection. */
export const handshakeRecord = 0x16;
export const encryptedRecord = 0x17;
