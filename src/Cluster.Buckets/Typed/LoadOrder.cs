using System.Collections.Concurrent;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A setter that checks one member against another needs the fields in the order in which its class writes them. Other versions of the
/// class store them in other orders, so the load restores it. An old name that is only read still wins if it came after its new one.
/// </summary>
internal sealed class LoadOrder
{
    private static readonly ConcurrentDictionary<Type, LoadOrder?> ByType = [];

    private readonly string[] _members;

    /// <summary>The members that each old name sets.</summary>
    private readonly Dictionary<string, string[]> _oldNames;

    private LoadOrder(JsonTypeInfo type)
    {
        JsonPropertyInfo[] stored = [.. type.Properties.Where(Contracts.IsStored)];
        _members = Array.ConvertAll(stored, member => member.Name);
        _oldNames = type.Properties.Except(stored).DistinctBy(old => old.Name).ToDictionary(
            old => old.Name, old => stored.Where(member => LoadingCode.Sets(type, old, member)).Select(member => member.Name).ToArray());
    }

    /// <summary>Null if the order of the stored members does not matter to that class.</summary>
    public static LoadOrder? Of(JsonTypeInfo type) =>
        ByType.GetOrAdd(type.Type, static (_, type) => LoadingCode.DependsOnOrder(type) ? new(type) : null, type);

    public void Apply(BsonDocument document)
    {
        var fields = document.OrderBy(field => RankOf(field.Name, document)).ToList();
        document.Clear();
        document.AddRange(fields);
    }

    /// <summary>Members have even ranks. An old name directly follows those of its members that it overrides.</summary>
    private int RankOf(string name, BsonDocument document)
    {
        if (!_oldNames.TryGetValue(name, out string[]? members)) return 2 * Array.IndexOf(_members, name);
        var overridden = members.Where(member => document.Contains(member) && document.IndexOfName(member) < document.IndexOfName(name));
        return overridden.Select(member => RankOf(member, document) + 1).DefaultIfEmpty(-1).Max();
    }
}
