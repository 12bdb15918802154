using System.Collections.Immutable;
using System.Diagnostics;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Scripting;

namespace Cluster.Shards.Batches.Telemetry;

/// <param name="Command">The first arguments of the client's command, in printable form. Empty within a transaction.</param>
internal sealed record LongScript(ScriptKind Kind, TimeSpan Duration, string[] Command);

/// <summary>The scripts that run on this node's workers, for BUSY replies and FUNCTION STATS. Any thread.</summary>
internal sealed class LongScripts
{
    private const int ShownArgumentsMax = 32;

    private ImmutableList<Entry> _running = [];

    /// <summary>The script that has run longest, or null. Long commands that are not scripts do not count.</summary>
    public LongScript? Oldest()
    {
        var all = Volatile.Read(ref _running);
        for (int i = 0; i < all.Count; i++)
        {
            if (all[i].Keys.RunningScript is not ScriptKind.None and var kind)
                return new LongScript(kind, Stopwatch.GetElapsedTime(all[i].StartedAt), all[i].Command);
        }

        return null;
    }

    /// <summary>Lists the only command of the batch while a worker runs it on those keys.</summary>
    internal void Add(Keyspace keys, CommandBatch batch)
    {
        var arguments = batch[0].Kind == CommandKind.Call ? batch.Arguments.CallArguments(0) : default;
        string[] command = new string[Math.Min(arguments.Count, ShownArgumentsMax)];
        for (int i = 0; i < command.Length; i++) command[i] = arguments.Text(i);
        ImmutableInterlocked.Update(ref _running, all => all.Add(new Entry(keys, Stopwatch.GetTimestamp(), command)));
    }

    internal void Remove(Keyspace keys) => ImmutableInterlocked.Update(ref _running, all => all.RemoveAll(entry => entry.Keys == keys));

    private sealed record Entry(Keyspace Keys, long StartedAt, string[] Command);
}
