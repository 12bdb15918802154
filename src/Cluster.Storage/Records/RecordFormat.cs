namespace Cluster.Storage.Records;

/// <summary>The constants of docs/formats/record.md. All fields are little-endian.</summary>
internal static class RecordFormat
{
    public const int LengthOffset = 0;
    public const int KindOffset = 4;
    public const int FlagsOffset = 5;
    public const int StampLengthOffset = 6;
    public const int LsnOffset = 8;
    public const int TermOffset = 16;
    public const int TimestampOffset = 24;
    public const int HeaderBytes = 32;
    public const int SessionIdOffset = 32;
    public const int SessionSequenceOffset = 48;
    public const int SessionBytes = 24;

    /// <summary>A fixed-size session field follows. Shards still read it, but write <see cref="StampFlag"/> instead.</summary>
    public const byte SessionFlag = 1;

    /// <summary>
    /// A <see cref="Sessions.RecordStamp"/> follows; the header gives its length. Never set together with <see cref="SessionFlag"/>.
    /// </summary>
    public const byte StampFlag = 2;

    /// <summary>Includes the header. Leaves room for a value of 64 MiB, or a transaction with several large values.</summary>
    public const int RecordBytesMax = 128 << 20;

    public static bool IsKnown(RecordKind kind) => kind is (>= RecordKind.NoOp and <= RecordKind.Clock) or RecordKind.Persistence;
}
