using System.Collections.Concurrent;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The running calls that their clients have named, so that the same user can interrupt one. Thread-safe.</summary>
internal sealed class Interruptions
{
    private readonly ConcurrentDictionary<(string User, Guid Id), CancellationTokenSource> _running = [];

    /// <summary>The token is never cancelled without an id.</summary>
    public CancellationToken Add(SqlUser user, Guid? id) =>
        id is { } name ? _running.GetOrAdd((user.Name, name), _ => new()).Token : default;

    public void Remove(SqlUser user, Guid? id)
    {
        if (id is { } name) _running.TryRemove((user.Name, name), out _);
    }

    /// <summary>Has no effect on a call that has ended or has not arrived yet.</summary>
    public void Interrupt(SqlUser user, Guid id)
    {
        if (_running.TryGetValue((user.Name, id), out var call)) _ = call.CancelAsync();
    }
}
