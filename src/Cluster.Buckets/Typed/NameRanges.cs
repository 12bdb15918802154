using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A name of n letters has 2^n spellings. They lie in two narrow ranges of texts, one for each case of its first letter. Without the
/// usual spellings of all names, those ranges are normally empty, which an index shows at once.
/// </summary>
internal static class NameRanges
{
    /// <summary>Ranges without their ends. Together they have each spelling of the given names that is not among those.</summary>
    public static IEnumerable<BsonArray> Around(StoredMember member, BsonArray forms)
    {
        string[] given = [.. forms.OfType<BsonString>().Select(form => form.Value).Where(name => name.Any(char.IsLetter))];
        var others = Enum.GetValues(member.ValueType).Cast<object>().Select(member.TryStore).OfType<BsonString>()
            .Select(name => name.Value).Where(name => !given.Contains(name, StringComparer.OrdinalIgnoreCase));
        string[] known = [.. given.Union(others).Order(StringComparer.Ordinal)];
        foreach (string name in given.Distinct(StringComparer.OrdinalIgnoreCase))
        {
            foreach (char first in CasesOf(name[0]).Distinct())
            {
                string low = first + string.Concat(name.Skip(1).Select(letter => CasesOf(letter).Min()));
                string high = first + string.Concat(name.Skip(1).Select(letter => CasesOf(letter).Max()));
                if (!known.Contains(low)) low = low[..^1];
                if (!known.Contains(high)) high += ' ';
                var inside = known.Where(own => string.CompareOrdinal(own, low) > 0 && string.CompareOrdinal(own, high) < 0);
                string[] ends = [low, .. inside, high];
                foreach (var (start, end) in ends.Zip(ends.Skip(1)).Where(pair => pair.First != pair.Second)) yield return [start, end];
            }
        }
    }

    private static char[] CasesOf(char letter) => [char.ToUpperInvariant(letter), char.ToLowerInvariant(letter)];
}
