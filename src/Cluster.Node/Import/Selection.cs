using System.Text;
using Cluster.Commands.SortedSets;

namespace Cluster.Node.Import;

/// <summary>The options --only-db and --match: the keys that the user wants. Databases have the source's numbers.</summary>
internal sealed class Selection(string[] databases, string[] patterns)
{
    private readonly byte[][] _patterns = [.. patterns.Order(StringComparer.Ordinal).Select(pattern => pattern != ""
        ? Encoding.UTF8.GetBytes(pattern)
        : throw new NodeRefusedException("--match: expected a pattern, such as 'user:*'"))];

    /// <summary>Empty for all.</summary>
    public SortedSet<long> Databases { get; } = [.. databases.SelectMany(list => list.Split(',')).Select(text =>
        uint.TryParse(text, out uint number) ? number : throw new NodeRefusedException($"--only-db: expected a number, got '{text}'"))];

    public bool HasPatterns => _patterns.Length > 0;

    public bool IsAll => Databases.Count == 0 && !HasPatterns;

    public bool Has(long database) => Databases.Count == 0 || Databases.Contains(database);

    public bool Has(long database, ReadOnlySpan<byte> name) => Has(database) && Matches(name);

    public bool Matches(ReadOnlySpan<byte> name)
    {
        foreach (byte[] pattern in _patterns)
            if (GlobPattern.Matches(pattern, name)) return true;
        return !HasPatterns;
    }

    /// <summary>A selection of nothing is a typing error.</summary>
    public void CheckFound(bool hasKeys)
    {
        if (!IsAll && !hasKeys) throw new ImportException($"no key came with{this}. Each pattern needs its own --match") { IsFinal = true };
    }

    public override string ToString() => string.Concat(Databases.Select(database => $" --only-db {database}"))
        + string.Concat(_patterns.Select(pattern => $" --match '{Encoding.UTF8.GetString(pattern)}'"));
}
