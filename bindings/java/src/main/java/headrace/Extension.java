package headrace;

/** A MessagePack extension. */
public record Extension(byte type, byte[] data) {}
