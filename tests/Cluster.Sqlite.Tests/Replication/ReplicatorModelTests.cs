using Cluster.Sqlite.Capture;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>
/// Three machines share one replica. Each commit adds a row with a new number, so a state is the list of its numbers, and it descends
/// from exactly its prefixes.
/// </summary>
[Trait("Tier", "2")]
public sealed class ReplicatorModelTests : IAsyncLifetime
{
    private const int Steps = 150;

    private static readonly TimeSpan Retention = TimeSpan.FromHours(24);

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-sqlite-").FullName;
    private readonly ManualTimeProvider _time = new();
    private readonly List<string> _log = [];
    private readonly Dictionary<string, int> _events = [];

    /// <summary>The last state of each history that the flag has ended.</summary>
    private readonly List<(TxId TxId, string State, DateTimeOffset EndedAt)> _superseded = [];
    private Machine[] _machines = [];
    private Random _random = new(0);
    private string _replica = "";
    private (TxId TxId, string State) _latest;

    /// <summary>The machine that made the latest upload, for as long as it keeps its volume. It must never be refused.</summary>
    private Machine? _owner;
    private int _commits;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var machine in _machines) await machine.DieAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Uploaded_commits_stay_restorable_and_the_latest_state_goes_back_only_by_the_flag()
    {
        for (int seed = 1; seed <= Loops.Of(20); seed++)
        {
            try
            {
                await RunAsync(seed);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed} failed after: {string.Join("; ", _log.TakeLast(40))}", e);
            }
        }

        string[] expected = ["synced", "refused at the start", "refused later", "superseded", "restored an ended history", "restored"];
        if (Loops.AreFull) Assert.All(expected, name => Assert.Contains(name, _events.Keys));
    }

    private static string StateOf(string path)
    {
        if (!File.Exists(path)) return "";
        using var connection = SqliteConnection.OpenWal(path, TimeSpan.Zero, runsQueries: true);
        Assert.Equal("ok", connection.Execute("PRAGMA integrity_check"));
        return connection.Execute("SELECT group_concat(number || ',', '') FROM (SELECT number FROM t ORDER BY id)") ?? "";
    }

    private static bool Descends(string state, string from) => state.StartsWith(from, StringComparison.Ordinal);

    /// <summary>A file that exists keeps its inode, as in the rollback of a virtual machine.</summary>
    private static void Mirror(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(to, "*", SearchOption.AllDirectories))
        {
            if (!File.Exists(Path.Join(from, Path.GetRelativePath(to, file)))) File.Delete(file);
        }

        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Join(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.WriteAllBytes(copy, File.ReadAllBytes(file));
        }
    }

    private async Task RunAsync(int seed)
    {
        foreach (var machine in _machines) await machine.DieAsync();
        _random = new Random(seed);
        _replica = Path.Join(_folder, $"{seed}", "replica");
        _machines = [.. "abc".Select(name => new Machine(Path.Join(_folder, $"{seed}", $"{name}"), _replica))];
        _latest = (TxId.Zero, "");
        _owner = null;
        _superseded.Clear();
        _log.Clear();
        for (int step = 0; step < Steps; step++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            var machine = _owner is not null && _random.Next(3) == 0 ? _owner : _machines[_random.Next(_machines.Length)];
            await (machine.Replicator is null ? StepWhileDownAsync(machine) : StepWhileUpAsync(machine));
            await CheckLatestAsync(machine, maySupersede: false);
            if (step % 10 == 9) await CheckEndedHistoriesAsync();
        }
    }

    private async Task StepWhileDownAsync(Machine machine)
    {
        switch (_random.Next(12))
        {
            case 0:
                Write(machine);
                break;
            case 1 or 2:
                Note(machine, "loses its volume");
                Disown(machine).LoseVolume();
                break;
            case 3 when Directory.Exists(machine.Volume):
                Note(machine, "keeps a copy of its volume");
                Mirror(machine.Volume, machine.Volume + "-older");
                break;
            case 4 when Directory.Exists(machine.Volume + "-older"):
                Note(machine, "returns with the older volume");
                if (_random.Next(2) == 0) machine.LoseVolume();
                Mirror(machine.Volume + "-older", Disown(machine).Volume);
                break;
            case 5 when File.Exists(machine.Database):
                Note(machine, "loses only its database, and the application creates one");
                Disown(machine).Close();
                foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(machine.Database + suffix);
                Write(machine);
                break;
            default:
                await StartAsync(machine);
                break;
        }
    }

    private async Task StepWhileUpAsync(Machine machine)
    {
        switch (_random.Next(12))
        {
            case 0:
                Note(machine, "dies");
                await machine.DieAsync();
                break;
            case 1:
                Note(machine, "stops");
                var replicator = machine.Replicator!;
                bool isStopped = await Record.ExceptionAsync(() => replicator.StopAsync()) is null;
                await machine.DieAsync();
                Assert.True(isStopped || machine != _owner);
                break;
            case 2:
                Write(machine);
                Note(machine, "captures");
                await TryAsync(machine, () => machine.Replicator!.SyncAsync(wait: false, default));
                if (_random.Next(2) == 0) machine.Replicator!.CheckpointIfDue();
                break;
            case 3:
                Write(machine);
                machine.Store.IsDown = _random.Next(2) == 0;
                machine.Store.LosesReplies = true;
                Note(machine, machine.Store.IsDown ? "cannot reach the store" : "loses a reply");
                var failure = await Record.ExceptionAsync(() => machine.Replicator!.SyncAsync());
                Assert.True(failure is ObjectStoreException || (failure is ReplicaHistoryException && machine != _owner), $"{failure}");
                machine.Store.IsDown = false;
                machine.Store.LosesReplies = false;
                break;
            case 4 or 5:
                var pause = TimeSpan.FromMinutes(_random.GetItems<int>([1, 6, 70, 500], 1)[0]);
                Note(machine, $"maintains after {pause}");
                _time.Advance(pause);
                await TryAsync(machine, machine.Replicator!.MaintainAsync);
                break;
            default:
                if (_random.Next(4) > 0) Write(machine);
                await SyncAsync(machine);
                break;
        }
    }

    private async Task StartAsync(Machine machine)
    {
        var options = new SqliteReplicatorOptions
        {
            IsManual = true, Time = _time, ShutdownSyncTimeout = TimeSpan.Zero, CheckpointPages = 1,
        };
        string before = StateOf(machine.Database);
        machine.Store.IsDown = before != "" && _random.Next(8) == 0;
        Note(machine, machine.Store.IsDown ? "starts while the store is away" : "starts");
        try
        {
            machine.Replicator = await SqliteReplicator.StartAsync(machine.Database, machine.Store, options);
            if (before == "") Count("restored");
            await CheckLatestAsync(machine, maySupersede: false);
            Assert.True(machine.Store.IsDown || Descends(StateOf(machine.Database), _latest.State), "an outdated database was accepted");
            machine.Store.IsDown = false;
        }
        catch (ReplicaHistoryException refusal)
        {
            Count("refused at the start");
            Assert.True(machine != _owner && before != "" && before != _latest.State, refusal.Message);
            Assert.Equal((_latest.TxId, before), (refusal.TxId, StateOf(machine.Database)));
            if (_random.Next(3) > 0) return;

            Note(machine, $"supersedes {refusal.TxId}");
            options = options with { Supersede = refusal.TxId };
            machine.Replicator = await SqliteReplicator.StartAsync(machine.Database, machine.Store, options);
            await machine.Replicator.SyncAsync();
            _superseded.Add((_latest.TxId, _latest.State, _time.GetUtcNow()));
            await CheckLatestAsync(machine, maySupersede: true);
            Assert.Equal(before, _latest.State);
            Count("superseded");
        }
    }

    private async Task SyncAsync(Machine machine)
    {
        if (!File.Exists(machine.Database)) Write(machine);
        Note(machine, "syncs");
        if (!await TryAsync(machine, () => machine.Replicator!.SyncAsync())) return;
        await CheckLatestAsync(machine, maySupersede: false);
        Assert.Equal(StateOf(machine.Database), _latest.State);
        Count("synced");
    }

    private async Task<bool> TryAsync(Machine machine, Func<Task> work)
    {
        try
        {
            await work();
            return true;
        }
        catch (ReplicaHistoryException) when (machine != _owner)
        {
            Count("refused later");
            return false;
        }
    }

    private void Write(Machine machine)
    {
        Note(machine, $"writes {++_commits}");
        machine.Run($"INSERT INTO t(number, filler) VALUES({_commits}, zeroblob({_random.Next(3000)}))");
        if (_random.Next(3) == 0) machine.Close();
    }

    private async Task CheckLatestAsync(Machine actor, bool maySupersede)
    {
        await using var store = ReplicaStore.Open(_replica);
        var txId = await store.GetPositionAsync();
        string state = txId.IsZero ? "" : await RestoreAsync(null);
        Assert.True(maySupersede || Descends(state, _latest.State), $"the latest state went from {_latest.State} to {state}");
        if (txId != _latest.TxId) _owner = actor;
        _latest = (txId, state);
    }

    private async Task CheckEndedHistoriesAsync()
    {
        foreach (var (txId, state, _) in _superseded.Where(history => _time.GetUtcNow() - history.EndedAt < Retention))
        {
            Assert.Equal(state, await RestoreAsync(txId));
            Count("restored an ended history");
        }
    }

    private async Task<string> RestoreAsync(TxId? txId)
    {
        string copy = Path.Join(_folder, "copy.db");
        foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(copy + suffix);
        await using var store = ReplicaStore.Open(_replica);
        await SqliteRestore.RestoreAsync(store, copy, new() { TxId = txId });
        return StateOf(copy);
    }

    private Machine Disown(Machine machine)
    {
        if (_owner == machine) _owner = null;
        machine.Close();
        return machine;
    }

    private void Note(Machine machine, string action) => _log.Add($"{Path.GetFileName(machine.Volume)} {action}");

    private void Count(string name) => _events[name] = _events.GetValueOrDefault(name) + 1;

    private sealed class Machine(string volume, string replica)
    {
        private SqliteConnection? _application;

        public string Volume => volume;

        public string Database => Path.Join(volume, "app.db");

        public UnreliableStore Store { get; } = new(replica);

        public SqliteReplicator? Replicator { get; set; }

        public void Run(string statement)
        {
            if (_application is null)
            {
                Directory.CreateDirectory(volume);
                _application = SqliteConnection.Open(Database, TimeSpan.Zero, create: true);
                _application.Execute("PRAGMA synchronous=off");
                _application.Execute("PRAGMA journal_mode=wal");
                _application.Execute("CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, number, filler)");
            }

            _application.Execute(statement);
        }

        public void Close()
        {
            _application?.Dispose();
            _application = null;
        }

        public void LoseVolume()
        {
            Close();
            if (Directory.Exists(volume)) Directory.Delete(volume, recursive: true);
        }

        public async Task DieAsync()
        {
            if (Replicator is not null) await Replicator.AbortAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Replicator = null;
            Close();
        }
    }
}
