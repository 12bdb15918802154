using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Storage.Sessions;

namespace Cluster.Storage.Records;

/// <summary>Reads exactly one encoded record in place. Untrusted bytes must go through <see cref="TryParse"/>.</summary>
internal readonly ref struct RecordView
{
    private readonly ReadOnlySpan<byte> bytes;

    private RecordView(ReadOnlySpan<byte> record) => bytes = record;

    public ReadOnlySpan<byte> Bytes => bytes;

    public int Length => bytes.Length;

    public RecordKind Kind => (RecordKind)bytes[RecordFormat.KindOffset];

    public Lsn Lsn => new(BinaryPrimitives.ReadInt64LittleEndian(bytes[RecordFormat.LsnOffset..]));

    public Term Term => new(BinaryPrimitives.ReadInt64LittleEndian(bytes[RecordFormat.TermOffset..]));

    /// <summary>Hybrid time in microseconds since 1970.</summary>
    public long Timestamp => BinaryPrimitives.ReadInt64LittleEndian(bytes[RecordFormat.TimestampOffset..]);

    public bool HasSession => (bytes[RecordFormat.FlagsOffset] & RecordFormat.SessionFlag) != 0;

    public SessionStamp Session => HasSession
        ? new SessionStamp(
            MemoryMarshal.Read<Guid>(bytes[RecordFormat.SessionIdOffset..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[RecordFormat.SessionSequenceOffset..]))
        : SessionStamp.None;

    /// <summary>Whether the record carries a session, sequence number and reply.</summary>
    public bool HasStamp => (bytes[RecordFormat.FlagsOffset] & RecordFormat.StampFlag) != 0;

    public ReadOnlySpan<byte> StampBytes => bytes.Slice(RecordFormat.HeaderBytes, HasStamp ? StampLength : 0);

    public RecordStamp Stamp => RecordStamp.FromTrusted(StampBytes, Lsn);

    public int PayloadOffset => RecordFormat.HeaderBytes + bytes[RecordFormat.FlagsOffset] switch
    {
        0 => 0,
        RecordFormat.SessionFlag => RecordFormat.SessionBytes,
        _ => StampLength,
    };

    private int StampLength => BinaryPrimitives.ReadUInt16LittleEndian(bytes[RecordFormat.StampLengthOffset..]);

    public ReadOnlySpan<byte> Payload => bytes[PayloadOffset..];

    /// <summary>Wraps bytes that are known to be one valid record, such as those of a <see cref="Log.Reading.LogSlice"/>.</summary>
    public static RecordView FromTrusted(ReadOnlySpan<byte> record) => new(record);

    /// <summary>Length of the trusted record at the start of the span.</summary>
    public static int LengthAt(ReadOnlySpan<byte> records) => BinaryPrimitives.ReadInt32LittleEndian(records);

    /// <summary>
    /// Parses the record at the start of <paramref name="source"/>. Returns false if it is incomplete or sets reserved bits. The kind is
    /// not checked: a valid record of an unknown kind must stop the shard instead of looking like corruption.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> source, out RecordView record)
    {
        record = default;
        if (source.Length < RecordFormat.HeaderBytes)
            return false;
        var length = BinaryPrimitives.ReadUInt32LittleEndian(source);
        if (length < RecordFormat.HeaderBytes || length > RecordFormat.RecordBytesMax || length > (uint)source.Length)
            return false;
        var flags = source[RecordFormat.FlagsOffset];
        var stampLength = BinaryPrimitives.ReadUInt16LittleEndian(source[RecordFormat.StampLengthOffset..]);
        if (flags > RecordFormat.StampFlag || (stampLength != 0) != (flags == RecordFormat.StampFlag)
            || length < RecordFormat.HeaderBytes + (uint)(flags == RecordFormat.SessionFlag ? RecordFormat.SessionBytes : stampLength))
            return false;
        var view = new RecordView(source[..(int)length]);
        if (view.Lsn.Value < 1 || view.Term.Value < 1 || (stampLength > 0 && !RecordStamp.TryRead(view.StampBytes, view.Lsn, out _)))
            return false;
        record = view;
        return true;
    }
}
