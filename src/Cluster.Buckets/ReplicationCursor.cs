using System.Globalization;

namespace Cluster.Buckets;

/// <summary>What a replica has received. The default is an empty replica. Send it as text or as JSON.</summary>
/// <param name="Generation">Random. A new one begins when a bucket is first written after it was opened or promoted.</param>
/// <param name="Sequence">The number of the commit.</param>
/// <param name="PartSequence">Within a transfer of several batches: the sequence of the last received page. Otherwise 0.</param>
/// <param name="PartPage">The id of that page.</param>
public readonly record struct ReplicationCursor(long Generation, long Sequence, long PartSequence = 0, int PartPage = 0)
{
    internal bool IsPartial => PartSequence != 0;

    internal bool IsWellFormed => PartSequence >= 0 && PartSequence <= Sequence && PartPage >= 0;

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    public static ReplicationCursor Parse(string text) =>
        Array.ConvertAll(text.Split('-'), part => long.TryParse(part, CultureInfo.InvariantCulture, out long number) ? number : -1)
            is [>= 0 and var generation, >= 0 and var sequence, >= 0 and var part, >= 0 and <= int.MaxValue and var page]
            ? new ReplicationCursor(generation, sequence, part, (int)page)
            : throw new FormatException($"'{text}' is not a replication cursor; expected four numbers, such as 0-0-0-0");

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Generation}-{Sequence}-{PartSequence}-{PartPage}");
}
