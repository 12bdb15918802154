namespace Cluster.Commands.Streams;

/// <summary>The limits and counters of a stream's <see cref="IdempotentIds"/>.</summary>
/// <param name="Seconds">How long an ID is remembered, from the time in its entry's ID on.</param>
/// <param name="IdsMax">For each producer.</param>
internal readonly record struct ProducerState(long Seconds, long IdsMax, long Added = 0, long Duplicates = 0)
{
    public const long SecondsLimit = 86_400, IdsLimit = 10_000;

    public static readonly ProducerState Default = new(Seconds: 100, IdsMax: 100);

    public bool IsValid => Seconds is >= 1 and <= SecondsLimit && IdsMax is >= 1 and <= IdsLimit && Added >= 0 && Duplicates >= 0;

    public static ProducerState Of(ReadOnlySpan<byte> packed)
    {
        var numbers = new PackedReader(packed);
        return new((long)numbers.Number(), (long)numbers.Number(), (long)numbers.Number(), (long)numbers.Number());
    }

    public bool HasLimitsOf(ProducerState other) => Seconds == other.Seconds && IdsMax == other.IdsMax;

    public PackedNumbers Pack() => new((ulong)Seconds, (ulong)IdsMax, (ulong)Added, (ulong)Duplicates);
}
