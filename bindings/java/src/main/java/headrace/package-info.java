/**
 * Adds and runs Headrace jobs through the HTTP gateway. The manual is
 * docs/guides/gateway-libraries.md.
 *
 * <p>Parameters, results and checkpoints arrive as null, Boolean, Long, BigInteger (only above the
 * range of Long), Double, String, byte[], Instant, Extension, List and Map. You can also send other
 * numbers, collections, arrays, an OffsetDateTime and a ZonedDateTime.
 */
package headrace;
