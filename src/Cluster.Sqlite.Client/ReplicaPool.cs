namespace Cluster.Sqlite.Client;

/// <param name="Token">Changes when the node starts.</param>
/// <param name="Opening">Changes when the node opens the file again, which may be a new one.</param>
internal sealed record ReplicaFile(string Path, string Token, long Opening)
{
    /// <summary>What its node calls this opening of the file.</summary>
    public string Name { get; } = FormattableString.Invariant($"{Token} {Opening}");
}

/// <summary>
/// Keeps connections to the replica file for a short time, because a new one parses the whole schema. Any thread.
/// Invariant: a connection serves only the opening of the file for which it was made, so it never reads a file that the node has left.
/// </summary>
internal sealed class ReplicaPool(bool isOn)
{
    /// <summary>A node cannot repair a file that is open. Queries do not use one that is behind, so its connections soon end.</summary>
    private const int IdleMillis = 2000;

    private readonly List<(ReplicaConnection Connection, long IdleSince)> _idle = [];
    private bool _isSweeping;

    public ReplicaConnection Take(ReplicaFile file)
    {
        lock (_idle)
        {
            int index = _idle.FindLastIndex(idle => idle.Connection.File == file);
            if (index < 0) return new(file, this);
            var connection = _idle[index].Connection;
            _idle.RemoveAt(index);
            return connection;
        }
    }

    public void Return(ReplicaConnection connection)
    {
        // On Windows, an open file keeps the node from deleting its folder.
        if (!isOn || OperatingSystem.IsWindows())
        {
            connection.Close();
            return;
        }

        lock (_idle)
        {
            _idle.Add((connection, Environment.TickCount64));
            if (_isSweeping) return;
            _isSweeping = true;
        }

        _ = SweepAsync();
    }

    private async Task SweepAsync()
    {
        while (true)
        {
            await Task.Delay(IdleMillis / 2).ConfigureAwait(false);
            lock (_idle)
            {
                for (; _idle is [var oldest, ..] && Environment.TickCount64 - oldest.IdleSince >= IdleMillis; _idle.RemoveAt(0))
                    oldest.Connection.Close();
                _isSweeping = _idle.Count > 0;
                if (!_isSweeping) return;
            }
        }
    }
}
