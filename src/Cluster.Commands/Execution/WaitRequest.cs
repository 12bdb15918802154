namespace Cluster.Commands;

/// <summary>How the waiters for one key depend on each other.</summary>
public enum WaitKind : byte
{
    /// <summary>Each takes elements. Any key of the type has one.</summary>
    Pop,

    /// <summary>None takes anything. Those with the same ID are served by the same entry.</summary>
    Read,

    /// <summary>Each takes entries from the others of its group.</summary>
    Group,
}

/// <summary>What a blocking command waits for. Keys and group are given as indexes of its arguments.</summary>
/// <param name="TimeoutMillis">0 for ever.</param>
public readonly record struct WaitTerms(WaitKind Kind, KeyType Type, int FirstKey, int Keys, int Group, long TimeoutMillis);

/// <summary>Collects what a handler says through <see cref="BlockingCalls"/>. Reusable.</summary>
public sealed class WaitRequest
{
    /// <summary>Null unless the command has found nothing.</summary>
    public WaitTerms? Terms { get; set; }

    /// <summary>For each replaced argument its index and length as varints, and then its bytes.</summary>
    public ByteBuffer Replacements { get; } = new();

    public void Replace(int index, scoped ReadOnlySpan<byte> argument)
    {
        Replacements.AppendVarint(index);
        Replacements.AppendVarint(argument.Length);
        Replacements.Append(argument);
    }

    public void Clear()
    {
        Terms = null;
        Replacements.Reset();
    }
}
