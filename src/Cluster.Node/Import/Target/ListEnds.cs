using Cluster.Commands.Table;

namespace Cluster.Node.Import.Target;

/// <summary>
/// The next elements of the lists from which LMOVE takes to another shard, so that a job queue needs no commit for each job.
/// Invariant: an entry shows its list after all commands so far, committed or not.
/// </summary>
internal sealed class ListEnds(Lane lane)
{
    private const int ListsMax = 16, ElementsMax = 256, BytesAim = 1 << 20;

    private readonly List<End> _ends = [];

    /// <summary>Null if the list does not exist. The caller pops the element.</summary>
    public byte[]? Take(int database, byte[] name, bool isLeft)
    {
        if (Find(database, name) is not { Elements.Count: > 0 } end || end.IsLeft != isLeft)
        {
            Forget(database, name);
            if (_ends.Count == ListsMax) _ends.RemoveAt(0);
            _ends.Add(end = Read(database, name, isLeft));
        }

        return end.Elements.TryDequeue(out byte[]? element) ? element : null;
    }

    /// <summary>For every other command. A push at the far end leaves the known elements in place.</summary>
    public void Pass(DataCommand command, CommandArguments arguments, int database, List<int> keys)
    {
        if (keys.Count == 0 || command.Name is "eval" or "evalsha" or "move" or "copy") _ends.Clear();
        else if (Find(database, arguments[keys[0]]) is { } end && command.Name == (end.IsLeft ? "rpush" : "lpush"))
        {
            for (int i = 2; i < arguments.Count; i++)
            {
                end.IsWhole &= end.Elements.Count < ElementsMax && (long)end.Elements.Count * arguments[i].Length < BytesAim;
                if (end.IsWhole) end.Elements.Enqueue(arguments[i].ToArray());
            }
        }
        else foreach (int key in keys) Forget(database, arguments[key]);
    }

    public void Forget(int database, ReadOnlySpan<byte> name)
    {
        if (Find(database, name) is { } end) _ends.Remove(end);
    }

    private End? Find(int database, ReadOnlySpan<byte> name)
    {
        foreach (var end in _ends)
            if (end.Database == database && name.SequenceEqual(end.Name)) return end;
        return null;
    }

    private End Read(int database, byte[] name, bool isLeft)
    {
        lane.Drain();
        var first = lane.Reader.Call(database, "LINDEX", name, isLeft ? 0 : -1);
        int count = Math.Clamp(BytesAim / (first.Bytes.Length + 1), 1, ElementsMax);
        // Later elements may be too large for one reply.
        var some = lane.Reader.Try(database, "LRANGE", name, isLeft ? 0 : -count, isLeft ? count - 1 : -1).Items;
        if (!isLeft) some?.Reverse();
        var elements = (some ?? [first]).Where(element => element.Kind == '$').Select(element => element.Bytes);
        return new End(database, name, isLeft, new(elements)) { IsWhole = some?.Count < count };
    }

    private sealed record End(int Database, byte[] Name, bool IsLeft, Queue<byte[]> Elements)
    {
        /// <summary>The list has no other elements.</summary>
        public bool IsWhole { get; set; }
    }
}
