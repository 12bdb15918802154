using System.Collections.Concurrent;

namespace Cluster.Server.Redis;

/// <summary>The connections of the node, for CLIENT LIST and metrics.</summary>
internal sealed class ClientRegistry
{
    private readonly ConcurrentDictionary<long, ClientSession> _sessions = new();
    private readonly Lock _counting = new();

    /// <summary>The counts of closed connections.</summary>
    private readonly CommandCounts _base = new();

    private volatile CommandCounts _atReset = new();

    public int Count => _sessions.Count;

    internal IEnumerable<ClientSession> All => _sessions.Values;

    internal ClientSession? Find(long id) => _sessions.GetValueOrDefault(id);

    internal void Add(ClientSession session) => _sessions[session.Id] = session;

    /// <summary>Makes each connection look again at a command that a pause holds.</summary>
    internal void WakeReaders()
    {
        foreach (var session in All) session.Connection?.WakeReader();
    }

    internal void Remove(ClientSession session)
    {
        lock (_counting)
            if (_sessions.TryRemove(session.Id, out _)) _base.Add(session.Counts);
    }

    /// <summary>Since the last CONFIG RESETSTAT.</summary>
    internal CommandCounts CountCommands()
    {
        var (before, sum) = (_atReset, CountSinceStart());
        sum.Add(before, factor: -1);
        return sum;
    }

    internal CommandCounts CountSinceStart()
    {
        var sum = new CommandCounts();
        lock (_counting)
        {
            sum.Add(_base);
            foreach (var session in All) sum.Add(session.Counts);
        }

        return sum;
    }

    internal void ResetCounts() => _atReset = CountSinceStart();
}
