using System.Runtime.InteropServices;

namespace Cluster.Simulation.Clients;

/// <summary>Translates operations into the product's commands, and values and replies into the numbers of the model.</summary>
internal static class ValueCodec
{
    private const long Damaged = -1;

    /// <summary>Returns the index of the operation's reply.</summary>
    public static int Add(CommandBatch batch, Operation operation)
    {
        if (operation.History.IsCollection)
            return CollectionCodec.Add(batch, operation);
        var key = MemoryMarshal.AsBytes<int>([operation.Key]);
        Span<long> words = stackalloc long[Math.Max(1, operation.ValueBytes / sizeof(long))];
        for (int i = 0; i < words.Length; i++)
            words[i] = WordOf(operation.Value, i, words.Length);
        var value = MemoryMarshal.AsBytes(words);
        var flags = operation.Kind == OperationKind.SetIfAbsent ? CommandFlags.IfAbsent : CommandFlags.None;
        if (operation is { Kind: OperationKind.Get, Watch: not null })
            batch.Add(CommandKind.Watch, key);
        return operation.Kind switch
        {
            OperationKind.Get => batch.Add(CommandKind.Get, key),
            OperationKind.Delete => batch.Add(CommandKind.Delete, key),
            OperationKind.Increment => batch.Arguments.AddWithNumber(CommandKind.Increment, key, 1),
            OperationKind.Append => batch.Add(CommandKind.Append, key, value),
            OperationKind.CompareAndSet => AddTransaction(batch, key, value, operation.Watch!.Value),
            _ when operation.LivesFor > 0 =>
                batch.Arguments.AddWithNumber(CommandKind.Set, key, -operation.LivesFor, value, flags | CommandFlags.Expires),
            _ => batch.Add(CommandKind.Set, key, value, flags),
        };
    }

    public static long ResultOf(CommandBatch batch, int index, Operation operation) => batch.ReplyTo(index) switch
    {
        { Kind: ReplyKind.Nil } => 0,
        { Kind: ReplyKind.Ok or ReplyKind.Array } => 1,
        { Kind: ReplyKind.Integer } reply => operation.Kind == OperationKind.Append ? reply.Integer / sizeof(long) : reply.Integer,
        { Kind: ReplyKind.Resp } => CollectionCodec.ResultOf(batch, index, operation),
        { Kind: ReplyKind.Bulk } => Decode(operation.History.Workload, batch.ReplyBytes(index)),
        _ => Damaged,
    };

    public static long Decode(KeyWorkload workload, ReadOnlySpan<byte> value)
    {
        if (workload == KeyWorkload.Counter)
            return long.TryParse(value, out long number) ? number : Damaged;
        var words = MemoryMarshal.Cast<byte, long>(value);
        long state = workload == KeyWorkload.List ? 0 : words.IsEmpty ? Damaged : words[0];
        for (int i = 0; i < words.Length; i++)
        {
            if (workload == KeyWorkload.List)
                state = ValueModel.Append(state, words[i]);
            else if (words[i] != WordOf(state, i, words.Length))
                return Damaged;
        }

        return state;
    }

    /// <summary>Each word depends on the value, its position and the length, so misplaced bytes show.</summary>
    private static long WordOf(long value, int index, int count) => value + ((long)index * count << 32);

    private static int AddTransaction(CommandBatch batch, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, WatchToken token)
    {
        var commands = CommandBatch.Rent();
        commands.Add(CommandKind.Set, key, value);
        int index = batch.Arguments.BeginTransaction(watches: 1, writes: true);
        batch.Arguments.AddWatch(key, token);
        batch.Arguments.EndTransaction(commands);
        commands.Release();
        return index;
    }
}
