namespace Cluster.Shards.Status;

/// <summary>
/// How readily the policy gives up a shard's keys: a grade from 1 to 255 for each sixteenth of them. Higher grades go first.
/// Grades are coarse, so that shards with the same use agree although their samples and clocks differ. The default is unknown.
/// </summary>
internal readonly record struct Coldness(long Low, long High)
{
    public const int Parts = 16;

    public bool IsKnown => Low != 0;

    public int this[int part] => (byte)((part < 8 ? Low : High) >> (8 * (part % 8)));

    public Coldness With(int part, long grade) =>
        part < 8 ? this with { Low = Low | (grade << (8 * part)) } : this with { High = High | (grade << (8 * (part - 8))) };

    /// <summary>How much of that size has at most that grade.</summary>
    public long UpTo(int grade, long size)
    {
        int parts = 0;
        for (int part = 0; part < Parts; part++) parts += this[part] <= grade ? 1 : 0;
        return size * parts / Parts;
    }
}
