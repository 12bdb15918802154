using Cluster.Commands.Table;
using Cluster.Platform.Checksums;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// The keys that a command may read or write, as hashes of their names. Every node gets the same hashes. The database is left out, because
/// MOVE and COPY cross it. A collision only makes two commands look dependent.
/// </summary>
internal sealed class CommandKeys
{
    /// <summary>A batch with more keys counts as touching all. That bounds the memory and the time for its hashes.</summary>
    public const int BatchKeysMax = 16 << 10;

    [ThreadStatic]
    private static CommandKeys? t_own;

    private readonly List<int> _places = [];

    /// <summary>The calling thread's instance.</summary>
    public static CommandKeys Own => t_own ??= new CommandKeys();

    public List<uint> Hashes { get; } = [];

    /// <summary>Fills <see cref="Hashes"/> for those commands. Returns false if they may touch keys that they do not name.</summary>
    public bool TryFind(CommandBatch batch, int from, int end)
    {
        Hashes.Clear();
        for (int i = from; i < end; i++)
            if (!TryAdd(batch, i)) return false;
        return true;
    }

    private bool TryAdd(CommandBatch batch, int index)
    {
        switch (batch[index].Kind)
        {
            case CommandKind.Call:
                return TryAddCall(batch, index);
            case CommandKind.Transaction:
                return TryAddTransaction(batch, index);
            case CommandKind.SetMany:
                for (var pairs = batch.Arguments.Pairs(index); pairs.Next();)
                    if (!TryAdd(pairs.Key)) return false;
                return true;
            case var kind:
                return (CommandKinds.IsRequest(kind) || kind == CommandKind.Watch) && TryAdd(batch.Key(index));
        }
    }

    private bool TryAddCall(CommandBatch batch, int index)
    {
        var arguments = batch.Arguments.CallArguments(index);
        if (CommandHome.OpensCount(arguments)) return true;
        if (DataCommands.Find(arguments[0]) is not { Keys.HasPatterns: false } command || arguments.Count > 2 * BatchKeysMax) return false;
        if (command.Group is CommandGroup.Scripting or CommandGroup.Journal or CommandGroup.Import) return false;
        if (!command.Accepts(arguments.Count)) return false;
        foreach (int place in command.Keys.Find(arguments, _places))
            if (!TryAdd(arguments[place])) return false;
        return _places.Count > 0;
    }

    private bool TryAddTransaction(CommandBatch batch, int index)
    {
        var commands = CommandBatch.Rent();
        try
        {
            for (var reader = new TransactionReader(batch.Value(index)); reader.NextWatch();)
                if (!TryAdd(reader.Key)) return false;
            batch.Arguments.ReadTransaction(index, commands);
            for (int i = 0; i < commands.Count; i++)
                if (commands[i].Kind == CommandKind.Transaction || !TryAdd(commands, i)) return false;
            return true;
        }
        catch (CommandFormatException)
        {
            return false; // It gets its error when it runs.
        }
        finally
        {
            commands.Release();
        }
    }

    private bool TryAdd(ReadOnlySpan<byte> key)
    {
        if (Hashes.Count == BatchKeysMax) return false;
        Hashes.Add(Crc32C.Compute(key));
        return true;
    }
}
