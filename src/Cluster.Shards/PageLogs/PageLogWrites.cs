using Cluster.Shards.Batches;
using Cluster.Shards.Wire;

namespace Cluster.Shards.PageLogs;

/// <summary>What a write means to a shard that refuses new data (docs/design/page-log.md#refused-writes).</summary>
internal enum WritePurpose
{
    Data,

    /// <summary>It changes a lease or a catalog, or only deletes. Reads need it, and it adds nearly nothing.</summary>
    Upkeep,

    /// <summary>A part of a sync, whose transactions SQLite has committed already. Its refusal would cost the writer's file.</summary>
    Sync,
}

/// <summary>Tells the purpose of a write from its keys, which no client can name.</summary>
internal static class PageLogWrites
{
    /// <summary>It copies a transaction, so ask only for a write that would be refused.</summary>
    public static WritePurpose PurposeOf(CommandBatch batch, int index)
    {
        if (batch[index].Kind != CommandKind.Transaction) return WritePurpose.Data;
        var commands = CommandBatch.Rent();
        try
        {
            batch.Arguments.ReadTransaction(index, commands);
            return PurposeOf(commands);
        }
        catch (CommandFormatException)
        {
            return WritePurpose.Data; // It is refused either way.
        }
        finally
        {
            commands.Release();
        }
    }

    private static WritePurpose PurposeOf(CommandBatch commands)
    {
        bool addsData = commands.Count == 0, isSync = false;
        for (int i = 0; i < commands.Count; i++)
        {
            var key = commands.Key(i);
            if (!PageLogFormat.IsKey(key)) return WritePurpose.Data;
            addsData |= commands[i].Kind != CommandKind.Delete && !PageLogFormat.IsControlKey(key);
            isSync |= commands[i].Kind == CommandKind.Set && PageLogFormat.IsSyncKey(key);
        }

        return isSync ? WritePurpose.Sync : addsData ? WritePurpose.Data : WritePurpose.Upkeep;
    }
}
