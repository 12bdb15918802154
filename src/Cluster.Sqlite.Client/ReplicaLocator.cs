using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Finds the node whose replica file this process can read. An equal path proves nothing, as containers have equal paths. The proof is a
/// random token that the node reports and also keeps beside the file. Any thread.
/// </summary>
internal sealed class ReplicaLocator(NodeClient client, ConnectionSettings settings)
{
    private const int PauseMillisMin = 100;
    private const int PauseMillisMax = 30_000;

    /// <summary>While the file keeps falling behind, its node is asked this seldom.</summary>
    private const int AskMillis = 100;

    private readonly ConcurrentDictionary<Uri, ReplicaCheck> _checks = [];
    private volatile Replica? _found;
    private long _nextQuestion;
    private long _nextSearch;
    private int _pauseMillis = PauseMillisMin;

    /// <summary>Searches in the background, so that no query waits for a dead node.</summary>
    public bool IsFound()
    {
        if (_found is not null) return true;
        long due = Volatile.Read(ref _nextSearch);
        if (Environment.TickCount64 >= due && Interlocked.CompareExchange(ref _nextSearch, long.MaxValue, due) == due)
            _ = Task.Run(SearchAsync);
        return false;
    }

    /// <summary>Null if the file lacks that position. Asking the writer is quicker than waiting for it.</summary>
    public async Task<ReplicaFile?> FileWithAsync(Position floor, Call call)
    {
        if (_found is not { } replica) return null;
        if (replica.Has(floor) && replica.IsHere()) return replica.File;
        long now = Environment.TickCount64, due = Volatile.Read(ref _nextQuestion);
        if (now < due || Interlocked.CompareExchange(ref _nextQuestion, now + AskMillis, due) != due) return null;
        var current = _found = await AskAsync(replica.Node, call.IsAsync, call.Cancellation).ConfigureAwait(false);
        return current?.Has(floor) == true ? current.File : null;
    }

    /// <summary>The file if it has every commit that was acknowledged before now.</summary>
    public async Task<(bool IsKnown, ReplicaFile? File, string? State)> CheckAsync(Call call)
    {
        if (_found is not { } replica) return default;
        if (!_checks.TryGetValue(replica.Node, out var check))
            check = _checks.GetOrAdd(replica.Node, new ReplicaCheck(client, replica.Node, settings));
        string? answer = await check.AskAsync(call).ConfigureAwait(false);
        if (answer is null or ReplicaCheck.Behind) return (answer is not null, null, null);
        int nameEnd = answer.LastIndexOf(' ');
        if (answer[..nameEnd] == replica.File.Name && replica.IsHere()) return (true, replica.File, answer[(nameEnd + 1)..]);
        _found = null;
        return (true, null, null);
    }

    /// <summary>As far as is known, without a look at the file.</summary>
    public bool Has(Position floor) => _found?.Has(floor) == true;

    private async Task SearchAsync()
    {
        Replica? found = null;
        foreach (var node in settings.Nodes) found ??= await AskAsync(node, isAsync: true, CancellationToken.None).ConfigureAwait(false);
        _found = found;
        _pauseMillis = found is null ? Math.Min(_pauseMillis * 2, PauseMillisMax) : PauseMillisMin;
        Volatile.Write(ref _nextSearch, Environment.TickCount64 + _pauseMillis);
    }

    private async Task<Replica?> AskAsync(Uri node, bool isAsync, CancellationToken cancellation)
    {
        try
        {
            var request = new Request<Replica>(
                HttpMethod.Get, "", body => Replica.Read(node, JsonElement.Parse(body.Read(0, body.Length))));
            var replica = await client.SendAsync(request, new(isAsync, timeoutSeconds: 1), cancellation, node).ConfigureAwait(false);
            return replica.Position.Txid > 0 && replica.IsHere() ? replica : null;
        }
        catch (ClusterSqliteException)
        {
            return null; // The query goes to the writer, and reports what is wrong there.
        }
    }

    private sealed record Replica(Uri Node, ReplicaFile File, Position Position)
    {
        public static Replica Read(Uri node, JsonElement status)
        {
            long opening = status.GetProperty("replicaOpening").GetInt64();
            return new(
                node, new(status.Text("replicaPath") ?? "", status.Text("replicaToken") ?? "", opening),
                new(status.Text("id") ?? "", status.GetProperty("replicaTxid").GetInt64()));
        }

        public bool Has(Position floor) => Position.DatabaseId == floor.DatabaseId && Position.Txid >= floor.Txid;

        public bool IsHere()
        {
            // Windows would contact the host of a UNC path, and a WAL cannot be shared over a network.
            if (File.Path is "" or ['\\' or '/', '\\' or '/', ..] || File.Token == "") return false;
            try
            {
                using var file = System.IO.File.OpenHandle(File.Path + ".token", share: FileShare.ReadWrite | FileShare.Delete);
                Span<byte> token = stackalloc byte[256];
                return Ascii.Equals(token[..RandomAccess.Read(file, token, 0)], File.Token);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }
    }
}
