using Cluster.Actors.PageLogs;
using Cluster.Server.PageLogs;

namespace Cluster.Server.Sqlite;

/// <summary>
/// One thread for all databases of a node, which tells each when it has work. While a shard commits nothing, that costs no command.
/// Otherwise one command reads the heads of its databases. Thread-safe.
/// </summary>
internal sealed class DatabaseWatch
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(25);

    private readonly Lock _gate = new();
    private volatile Entry[] _entries = [];
    private bool _isRunning;

    /// <summary>
    /// No event tells of a file that was deleted or overwritten, so each database looks this often. That is one look a second at most.
    /// </summary>
    public long RoundMillis => Math.Max(60, _entries.Length) * 1000L;

    public void Add(ClusterDatabase database)
    {
        lock (_gate)
        {
            _entries = [.. _entries, new Entry(database)];
            if (!_isRunning) _ = RepeatedStep.OnOwnThread(Run);
            _isRunning = true;
        }
    }

    public void Remove(ClusterDatabase database)
    {
        lock (_gate) _entries = Array.FindAll(_entries, entry => entry.Database != database);
    }

    /// <summary>A database's files are due earlier than it has said.</summary>
    public void LookAgain()
    {
        lock (_gate) _entries = [.. _entries];
    }

    private void Run()
    {
        var (entries, shards) = (Array.Empty<Entry>(), new List<ShardWatch>());
        for (; GoesOn(); Thread.Sleep(Interval))
        {
            if (entries != _entries || shards.Exists(shard => shard.HasMoved))
            {
                entries = _entries;
                shards = [.. entries.GroupBy(entry => entry.Database.Cell, (cell, members) => new ShardWatch(cell, [.. members]))];
            }

            long now = Environment.TickCount64;
            foreach (var shard in shards) shard.Check(now);
        }
    }

    private bool GoesOn()
    {
        lock (_gate) return _isRunning = _entries.Length > 0;
    }

    private sealed class Entry(ClusterDatabase database)
    {
        public ClusterDatabase Database => database;

        /// <summary>The stored head and release request.</summary>
        public byte[]?[] Seen { get; set; } = [];

        public long ChangedAt { get; set; }

        public (ShardState, bool IsReader)? Role { get; set; }

        /// <summary>The shard and its LSN from before the last read.</summary>
        public (int, long)? ReadAt { get; set; }
    }

    private sealed class ShardWatch(ShardCell cell, Entry[] members)
    {
        /// <summary>A node without a running replica of the shard has to ask the leader.</summary>
        private const int RemoteMillis = 100;

        /// <summary>Each read has the databases that changed within this time, and so many of the others in turn.</summary>
        private const int ActiveMillis = 5000, IdlePerRead = 128;

        private Task _reading = Task.CompletedTask;
        private (ShardState, bool)? _role;
        private long? _settledLsn;
        private long _nextReadAt;
        private long _nextLookAt;
        private int _nextIdle;

        /// <summary>Resharding ends the shard, and gives its databases to others.</summary>
        public bool HasMoved => members[0].Database.Cell != cell;

        public void Check(long now)
        {
            var role = (cell.State, members[0].Database.IsOnReader);
            if (role != _role) Announce(role);
            if (now >= _nextLookAt) LookAtFiles(now);
            long lsn = cell.CommitLsn;
            if (!_reading.IsCompleted || now < _nextReadAt || (cell.IsRunning && lsn == _settledLsn)) return;
            _nextReadAt = cell.IsRunning ? 0 : now + RemoteMillis;
            _reading = ReadAsync(lsn, now);
        }

        private void Announce((ShardState, bool) role)
        {
            (_role, _settledLsn) = (role, null);
            foreach (var entry in members.Where(entry => entry.Role != role))
            {
                (entry.Role, entry.ReadAt) = (role, null);
                entry.Database.Wake();
            }
        }

        private void LookAtFiles(long now)
        {
            _nextLookAt = long.MaxValue;
            foreach (var entry in members) _nextLookAt = Math.Min(_nextLookAt, entry.Database.LookAtFiles(now));
        }

        private async Task ReadAsync(long lsn, long now)
        {
            (int, long)? at = cell.IsRunning ? (cell.Shard, lsn) : null;
            var (chosen, isComplete) = Choose(at, now);
            if (chosen.Count > 0)
            {
                var reading = chosen[0].Database.Log.Local.ReadRootsAsync(chosen.Select(entry => entry.Database.Log));
                await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                foreach (var (i, entry) in chosen.Index())
                    Compare(entry, reading.IsCompletedSuccessfully ? reading.Result[i] : [], at, now);
                if (!reading.IsCompletedSuccessfully) _nextReadAt = Environment.TickCount64 + RemoteMillis;
                isComplete &= reading.IsCompletedSuccessfully;
            }

            _settledLsn = isComplete ? at?.Item2 : null;
        }

        /// <param name="found">Empty after a failure, which the database then meets and reports itself.</param>
        private static void Compare(Entry entry, byte[]?[] found, (int, long)? at, long now)
        {
            entry.ReadAt = found is [] ? null : at;
            if (found.Length == entry.Seen.Length && found.Zip(entry.Seen).All(pair => pair.First.SequenceEqual(pair.Second))) return;
            (entry.Seen, entry.ChangedAt) = (found, now);
            entry.Database.Wake();
        }

        private (List<Entry> Chosen, bool IsComplete) Choose((int, long)? at, long now)
        {
            var (chosen, room, isComplete) = (new List<Entry>(), IdlePerRead, true);
            for (int i = 0, start = _nextIdle; i < members.Length; i++)
            {
                int index = (start + i) % members.Length;
                var entry = members[index];
                if (at is not null && entry.ReadAt == at) continue;
                bool isIdle = now - entry.ChangedAt >= ActiveMillis;
                if (isIdle && room == 0)
                {
                    isComplete = false;
                    continue;
                }

                if (isIdle) (room, _nextIdle) = (room - 1, index + 1);
                chosen.Add(entry);
            }

            return (chosen, isComplete);
        }
    }
}
