namespace Cluster.Commands.Execution;

/// <summary>How the waiters for one key depend on each other. Values travel between nodes: append only.</summary>
internal enum WaitKind : byte
{
    /// <summary>Each takes elements. Any key of the type has one.</summary>
    Pop,

    /// <summary>None takes anything. Those with the same ID are served by the same entry.</summary>
    Read,

    /// <summary>Each takes entries from the others of its group.</summary>
    Group,

    /// <summary>WAIT and WAITAOF, which have no key.</summary>
    Replicas,
}

/// <summary>What a blocking command waits for. Keys and group are given as indexes of its arguments.</summary>
/// <param name="Count">The most elements that it takes from one key.</param>
internal readonly record struct WaitTerms(
    WaitKind Kind, KeyType Type, int FirstKey, int Keys, int Group = 0, long Count = 1, ClaimTerms? Claim = null);

/// <summary>A consumer also waits for pending entries that have been idle for <paramref name="MinIdle"/> ms.</summary>
/// <param name="IdleIn">The ms until one may be so, even if no key changes. The maximum for never.</param>
internal readonly record struct ClaimTerms(long MinIdle, long IdleIn);

/// <summary>The order of the clients that wait at a shard's leader.</summary>
internal interface IWaitOrder
{
    /// <summary>False if the running command has to leave the key's elements to earlier waiters.</summary>
    /// <param name="spare">The elements that it would leave behind.</param>
    bool MayTake(ReadOnlySpan<byte> key, KeyType type, ReadOnlySpan<byte> group, long spare);

    /// <summary>True if the running command has just arrived, and those that wait already will pop all of the key's elements.</summary>
    bool IsClaimed(ReadOnlySpan<byte> key, KeyType type, long elements);
}

/// <summary>Collects what a handler says through <see cref="BlockingCalls"/>. Reusable.</summary>
internal sealed class WaitRequest
{
    /// <summary>Null: the command need not let other waiters go first.</summary>
    public IWaitOrder? Order { get; set; }

    /// <summary>Null unless the command has taken nothing.</summary>
    public WaitTerms? Terms { get; set; }

    /// <summary>For each replaced argument, in ascending order: its index and length as varints, and then its bytes.</summary>
    public ByteBuffer Replacements { get; } = new();

    /// <summary>The arguments for later tries.</summary>
    public static CommandArguments Replace(CommandArguments arguments, ReadOnlySpan<byte> replacements)
    {
        if (replacements.IsEmpty) return arguments;
        var replaced = new ArgumentList();
        int copied = 0;
        for (int at = 0; at < replacements.Length; copied++)
        {
            int index = (int)Varint.Read(replacements, ref at), length = (int)Varint.Read(replacements, ref at);
            while (copied < index) replaced.Add(arguments[copied++]);
            replaced.Add(replacements.Slice(at, length));
            at += length;
        }

        while (copied < arguments.Count) replaced.Add(arguments[copied++]);
        return replaced.Arguments;
    }

    public void Replace(int index, scoped ReadOnlySpan<byte> argument)
    {
        Replacements.AppendVarint(index);
        Replacements.AppendVarint(argument.Length);
        Replacements.Append(argument);
    }

    public WaitRequest Clear()
    {
        Terms = null;
        Replacements.Reset();
        return this;
    }
}
