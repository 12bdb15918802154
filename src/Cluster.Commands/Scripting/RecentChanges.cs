using System.Security.Cryptography;

namespace Cluster.Commands.Scripting;

/// <summary>
/// Through which nodes the last changes of functions have come. Each master of a Redis Cluster has functions of its own, so a cluster
/// client sends a change to all of them and expects success from each.
/// </summary>
internal sealed class RecentChanges
{
    private const int NodeBytes = 16, EntryBytes = 2 * NodeBytes, EntriesMax = 512;

    private static readonly byte[] Key = ScriptKeys.Of("fn/recent");

    private readonly Keyspace _keys;
    private readonly List<byte[]> _entries;
    private readonly byte[] _own;

    /// <param name="words">A node's id, then the words after FUNCTION.</param>
    public RecentChanges(Keyspace keys, CommandArguments words)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (int i = 1; i < words.Count; i++)
        {
            keys.Spend(words[i].Length / 64);
            hash.AppendData(words[i]);
        }

        (_keys, _own) = (keys, hash.GetCurrentHash());
        words[0][..NodeBytes].CopyTo(_own);
        _entries = [.. (ScriptKeys.Read(keys, Key) ?? []).Chunk(EntryBytes)];
    }

    /// <summary>A node puts this subcommand and its id before a client's change. It accepts no such command from a client.</summary>
    public static ReadOnlySpan<byte> Via => "VIA"u8;

    public bool CameOnlyThroughOthers => _entries.Exists(IsSameChange) && !_entries.Exists(entry => entry.SequenceEqual(_own));

    /// <param name="isNew">It has changed something, so it is no echo of an earlier command with the same words.</param>
    public void Add(bool isNew)
    {
        if (isNew) _entries.RemoveAll(IsSameChange);
        _keys.Staged.Put(Key, [.. _entries.Append(_own).TakeLast(EntriesMax).SelectMany(entry => entry)]);
    }

    private bool IsSameChange(byte[] entry) => entry.AsSpan(NodeBytes).SequenceEqual(_own.AsSpan(NodeBytes));
}
