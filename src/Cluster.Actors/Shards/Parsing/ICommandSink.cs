namespace Cluster.Actors.Shards;

/// <summary>
/// Takes a parsed <see cref="KeyCommand"/>. A connection sends it to its shard, and a script evaluates it in place. Each command makes
/// exactly one call.
/// </summary>
public interface ICommandSink
{
    void Fail(string error);

    void Fail(ReadOnlySpan<byte> error);

    /// <summary>A command on one key whose reply is the shard's.</summary>
    void Single(CommandKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None);

    /// <summary>Like <see cref="Single"/>, with the number prefixed to the value.</summary>
    void SingleWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None);

    /// <summary>Replies 1 or 0.</summary>
    void SetIfAbsent(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>All arguments are keys. The values of Get make an array; other replies are added up.</summary>
    void PerKey(CommandKind kind, CommandArguments arguments);

    /// <summary>The arguments are pairs of key and value.</summary>
    void SetMany(CommandArguments arguments);
}
