using Cluster.Commands.Collections;
using Cluster.Commands.Dump;
using Cluster.Commands.Json;
using Cluster.Commands.SortedSets;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Notes;

/// <summary>Spells the content of a collection as changes: for an initial copy, and for a command that replaces the collection.</summary>
internal static class ElementNotes
{
    /// <summary>With its expiry time. The key is taken to be missing. It stops reading elements once the writer is full.</summary>
    public static void Whole(NoteWriter to, Keyspace keys, Collection collection)
    {
        if (collection.IsEmpty) return;
        switch (collection.Type)
        {
            case KeyType.List:
                foreach (var entry in collection.Tree)
                    if (to.Begin(NoteCode.RPush).Add(entry.Value).HasOverflowed) return;
                break;
            case KeyType.Set:
                foreach (var entry in collection.Table)
                    if (to.Begin(NoteCode.SAdd).Add(entry.Key).HasOverflowed) return;
                break;
            case KeyType.SortedSet:
                foreach (var element in new SortedSet(keys, collection))
                    if (to.Begin(NoteCode.ZAdd).AddScore(element.Score).Add(element.Member).HasOverflowed) return;
                break;
            case KeyType.Hash:
                Hash(to, keys, collection);
                break;
            case KeyType.Json:
                to.Begin(NoteCode.JsonSet).Add("$"u8).Add(StoredJson.TextOf(keys, collection));
                break;
            default:
                StreamNotes.Whole(to, new StoredStream(keys, collection));
                break;
        }

        if (collection.ExpiresAt != 0) Expiry(to, keys, collection.ExpiresAt);
    }

    /// <param name="at">Cluster time; 0 for never.</param>
    public static void Expiry(NoteWriter to, Keyspace keys, long at)
    {
        if (at == 0) to.Begin(NoteCode.Persist);
        else to.Begin(NoteCode.PExpireAt).Add(DumpFormat.MillisOf(keys, at));
    }

    /// <summary>The arguments of HPEXPIREAT, or for the time 0 those of HPERSIST.</summary>
    public static void AddFieldExpiry(this NoteWriter to, Keyspace keys, scoped ReadOnlySpan<byte> field, long at)
    {
        if (at != 0) to.Add(DumpFormat.MillisOf(keys, at));
        to.Add("FIELDS"u8).Add(1).Add(field);
    }

    private static void Hash(NoteWriter to, Keyspace keys, Collection hash)
    {
        foreach (var entry in hash.Table)
            if (to.Begin(NoteCode.HSet).Add(entry.Key).Add(entry.Value).HasOverflowed) return;
        if (!hash.Expiries.Any) return;
        foreach (var entry in hash.Table)
            if (hash.Expiries.Of(entry.Key) is not 0 and var at) to.Begin(NoteCode.HPExpireAt).AddFieldExpiry(keys, entry.Key, at);
    }
}
