using Cluster.Commands.Requests;

namespace Cluster.Shards.Batches;

/// <summary>The properties of command kinds that are needed outside evaluation.</summary>
internal static class CommandKinds
{
    public static bool IsKnown(CommandKind kind) =>
        kind is (>= CommandKind.Get and <= CommandKind.Call) or (>= CommandKind.Transfer and <= CommandKind.Move);

    /// <summary>It is a <see cref="KeyRequest"/>.</summary>
    public static bool IsRequest(CommandKind kind) =>
        kind is (>= CommandKind.Get and <= CommandKind.Exists) or (>= CommandKind.TimeToLive and <= CommandKind.GetExpire);

    /// <summary>It may append a record.</summary>
    public static bool IsWrite(CommandKind kind) =>
        kind is CommandKind.Set or CommandKind.Delete or CommandKind.SetMany or CommandKind.FlushAll
        or CommandKind.Increment or CommandKind.Append or CommandKind.SetRange or CommandKind.Expire or CommandKind.Persist
        or CommandKind.GetDelete or CommandKind.GetExpire or CommandKind.Transaction or CommandKind.Call;

    /// <summary>It cannot be evaluated without the key's value, if there is one.</summary>
    public static bool NeedsValue(CommandKind kind, CommandFlags flags) => kind switch
    {
        CommandKind.Increment or CommandKind.Append or CommandKind.SetRange or CommandKind.Expire or CommandKind.Persist
            or CommandKind.GetDelete or CommandKind.GetExpire => true,
        CommandKind.Set => (flags & CommandFlags.ReturnOld) != 0,
        _ => false,
    };

    /// <summary>The length of the fixed prefix of the command's value.</summary>
    public static int FixedBytes(CommandKind kind, CommandFlags flags) => kind switch
    {
        CommandKind.Set or CommandKind.GetExpire => (flags & CommandFlags.Expires) != 0 ? sizeof(long) : 0,
        CommandKind.Increment or CommandKind.SetRange or CommandKind.Expire => sizeof(long),
        CommandKind.GetRange or CommandKind.CountReplicas => 2 * sizeof(long),
        CommandKind.Transaction => TransactionReader.HeaderBytes,
        CommandKind.Call => sizeof(int),
        CommandKind.Scan => ScanCursor.ArgumentBytes,
        CommandKind.ReplicationSlot => SlotCommand.FixedBytes,
        _ => 0,
    };
}
