using System.Text;
using Cluster.Commands.Scripting;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Gives each child the scripts of all parents. Their numbers would collide, so it gives out new ones.
/// Invariant: after each call the children have a valid <see cref="StoredScripts"/>: a source for each number in use, and no other.
/// </summary>
internal sealed class ScriptMove(ShardMap map, IChildWrites to)
{
    /// <summary>Beyond so many times a shard's limits the oldest go, or the child's next eviction might not fit into a record.</summary>
    private const int Excess = 2;

    private readonly Dictionary<string, Script> _byHash = [];
    private readonly Dictionary<long, Script> _byNumber = [];
    private readonly ByteBuffer _state = new();
    private long _first, _next, _bytes;

    /// <param name="key">That of a source.</param>
    public void Change(int parent, ReadOnlySpan<byte> key, ReadOnlySpan<byte> source, bool isPut)
    {
        string hash = Encoding.Latin1.GetString(key[StoredScripts.SourcePrefix.Length..]);
        if (_byHash.TryGetValue(hash, out var script))
        {
            if (isPut) script.Parents.Add(parent);
            else if (script.Parents.Remove(parent) && script.Parents.Count == 0) Remove(script);
            return;
        }

        if (!isPut) return;
        while (_next - _first >= Excess * StoredScripts.CountMax || _bytes + source.Length > Excess * StoredScripts.BytesMax)
            Remove(_byNumber[_first]);
        Place(_byHash[hash] = new Script(hash, source.Length) { Parents = { parent } }, _next++);
        _bytes += source.Length;
        Put(key, source);
        PutState();
    }

    /// <summary>The oldest script takes its number, because only the first number may be given up.</summary>
    private void Remove(Script script)
    {
        Place(_byNumber[_first], script.Number);
        _byNumber.Remove(_first);
        _byHash.Remove(script.Hash);
        _bytes -= script.Bytes;
        Delete(StoredScripts.OrderKey(_first++));
        Delete([.. StoredScripts.SourcePrefix, .. Encoding.Latin1.GetBytes(script.Hash)]);
        PutState();
    }

    private void Place(Script script, long number)
    {
        (script.Number, _byNumber[number]) = (number, script);
        Put(StoredScripts.OrderKey(number), Encoding.Latin1.GetBytes(script.Hash));
    }

    private void PutState() => Put(StoredScripts.StateKey, StoredScripts.WriteState(_state, _first, _next, _bytes));

    private void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        foreach (int child in map.Children) to.Put(child, key, value);
    }

    private void Delete(ReadOnlySpan<byte> key)
    {
        foreach (int child in map.Children) to.Delete(child, key);
    }

    private sealed class Script(string hash, int bytes)
    {
        public string Hash => hash;

        public int Bytes => bytes;

        public long Number { get; set; }

        public HashSet<int> Parents { get; } = [];
    }
}
