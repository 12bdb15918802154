using System.Diagnostics;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Runs all workloads together: registers, names (SET NX), unique keys, counters, lists and banks. Each client has one command in flight
/// and never resends it. A client changes nodes occasionally and when its connection breaks. Expiry, SCAN and each commit policy have their
/// own <see cref="Workload"/>. The histories are checked at the end.
/// </summary>
internal sealed class MixedLoad : IAsyncDisposable
{
    private const int CommandsPerConnection = 100, Clients = 10;

    /// <summary>Longer than write-timeout, so that a working node replies first.</summary>
    public static readonly TimeSpan ReplyLimit = TimeSpan.FromSeconds(7);

    /// <summary>With three voters, none of these policies may lose a write. Any mix of them must be linearizable.</summary>
    private static readonly string[] SafePolicies = [.. Enumerable.Repeat("quorum", 6), "ack-n 1", "ack-n 1", "all", "regions 2"];

    private readonly TimeSpan _pace;
    private readonly Workload[] _workloads;
    private readonly Dial _dial;
    private readonly string _prefix;
    private readonly KeyPool _registers, _names, _counters, _lists;
    private readonly List<Write> _set = [];
    private readonly Bank[] _banks;
    private readonly List<string> _violations = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _clients;
    private int _lastClient;

    private MixedLoad(Dial dial, string prefix, Bank[] banks, int seed, TimeSpan pace, ClusterHistory history)
    {
        _pace = pace;
        _dial = dial;
        _prefix = prefix;
        _banks = banks;
        _registers = new KeyPool($"{prefix}:register", 8, 400);
        _names = new KeyPool($"{prefix}:name", 4, 100);
        _counters = new KeyPool($"{prefix}:counter", 3, 5_000);
        _lists = new KeyPool($"{prefix}:list", 3, 1_000);
        var seeds = new Random(seed);
        _workloads =
        [
            new ExpiryWorkload(prefix, seeds.Next()), new ScanWorkload(prefix, seeds.Next()),
            .. PolicyWorkload.Policies.Select(policy => new PolicyWorkload(prefix, seeds.Next(), policy, history)),
        ];
        _clients =
        [
            .. Enumerable.Range(0, Clients).Select(_ => new Random(seeds.Next())).Select(random => Task.Run(() => WorkAsync(random))),

            // The other workloads send several commands per step.
            .. _workloads.Select(load => Task.Run(() => load.RunAsync(dial, load is ExpiryWorkload ? pace : 4 * pace, _stop.Token))),
        ];
    }

    public LoadCounts Counts { get; } = new();

    /// <summary>Requires a healthy cluster.</summary>
    public static async Task<MixedLoad> StartAsync(NodeGroup cluster, string prefix, int seed, TimeSpan pace, ClusterHistory history)
    {
        using var client = cluster.All[0].Connect();
        return await StartAsync(client, DialAsync, prefix, seed, pace, history);

        Task<RespClient> DialAsync(Random random)
        {
            var node = cluster.All[random.Next(cluster.All.Length)];
            return Task.FromResult(RespClient.Connect(node.Host.Address, node.RespPort, ReplyLimit));
        }
    }

    /// <param name="client">Prepares the data.</param>
    public static async Task<MixedLoad> StartAsync(
        RespClient client, Dial dial, string prefix, int seed, TimeSpan pace, ClusterHistory history)
    {
        Bank[] banks = [new($"{{{prefix}:bank0}}"), new($"{{{prefix}:bank1}}")];
        foreach (var bank in banks) await OpenAsync(bank, client);
        return new MixedLoad(dial, prefix, banks, seed, pace, history);
    }

    /// <summary>Waits for this many further replies.</summary>
    public Task MoreAsync(int count)
    {
        int wanted = Counts.Known + count;
        return Poll.UntilAsync($"{count} more answers", () =>
        {
            if (_clients.FirstOrDefault(client => client.IsFaulted) is { } failed) failed.GetAwaiter().GetResult();
            return Task.FromResult<string?>(Counts.Known >= wanted ? null : $"{Counts.Known} of {wanted}");
        });
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
    }

    /// <summary>Reads everything from this node and checks the histories. Throws on a violation. Stop the load first.</summary>
    public async Task JudgeAsync(Member reader, Tally tally)
    {
        using var client = reader.Connect();
        await JudgeAsync(client, tally);
    }

    /// <inheritdoc cref="JudgeAsync(Member, Tally)"/>
    public async Task JudgeAsync(RespClient client, Tally tally)
    {
        foreach (var workload in _workloads) _violations.AddRange((await workload.JudgeAsync(client, tally)).Take(3));
        int undecided = 0;
        foreach (var history in _registers.All().Concat(_names.All()))
        {
            await ReadLastAsync(client, history);
            if (Linearizability.Explain(history.All()) is { } violation) _violations.Add(violation);
            else if (Linearizability.Check(history.All()) == Verdict.Undecided) undecided++;
        }

        foreach (var history in _counters.All())
        {
            await ReadLastAsync(client, history);
            if (CounterChecker.Check(history.All()) is { } violation) _violations.Add(violation);
        }

        foreach (var history in _lists.All())
        {
            string final = (await ReadLastAsync(client, history)).Text;
            var appends = history.All().Where(operation => operation.Kind == OperationKind.Append);
            var reads = history.All()
                .Where(operation => operation is { Kind: OperationKind.Get, IsKnown: true })
                .Select(operation => operation.Result ?? "");
            if (ListChecker.Check(history.Key, appends, reads, final) is { } violation) _violations.Add(violation);
        }

        foreach (var bank in _banks)
            await Poll.UntilAsync("a bank is read", async () =>
            {
                var (reply, violation) = await bank.ReadAsync(client);
                if (violation is not null) _violations.Add(violation);
                return reply.Kind == ReplyKind.Array ? null : reply.ToString();
            });
        if (_violations.Count > 0)
            throw new InvalidOperationException($"{_violations.Count} violations:\n{string.Join('\n', _violations.Take(20))}");
        await WriteLoad.VerifyAsync(client, _set);
        Counts.AddTo(tally);
        tally.Add("histories.checked", _registers.All().Count + _names.All().Count + _counters.All().Count + _lists.All().Count);
        tally.Add("histories.undecided", undecided);
        tally.Add("set.elements", _set.Count);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private static async Task OpenAsync(Bank bank, RespClient client) =>
        await Poll.UntilAsync(
            "the accounts are open", async () => await bank.OpenAsync(client) is { IsOk: false } refused ? refused.ToString() : null);

    private async Task WorkAsync(Random random)
    {
        using var timer = new PeriodicTimer(_pace);
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                using var connection = await _dial(random);
                // Each connection counts as a new client. Its writes keep their order even if their outcome is unknown, but those of an
                // earlier connection may arrive later.
                int client = Interlocked.Increment(ref _lastClient);
                var set = await connection.CallAsync(["CLUSTER", "POLICY", .. SafePolicies[random.Next(SafePolicies.Length)].Split(' ')]);
                if (!set.IsOk) Count(set, "CLUSTER POLICY");
                for (int i = 0; i < CommandsPerConnection && !_stop.IsCancellationRequested; i++)
                {
                    await OneAsync(client, connection, random);
                    await timer.WaitForNextTickAsync();
                }
            }
            catch (Exception broken) when (broken is IOException or SocketException or TimeoutException or OperationCanceledException)
            {
                await timer.WaitForNextTickAsync();
            }
        }
    }

    private Task OneAsync(int client, RespClient connection, Random random) => random.Next(20) switch
    {
        < 4 => OnKeyAsync(client, connection, _registers.Take(random), OperationKind.Get),
        < 8 => OnKeyAsync(client, connection, _registers.Take(random), OperationKind.Set),
        < 9 => OnKeyAsync(client, connection, _names.Take(random), OperationKind.Get),
        < 11 => OnKeyAsync(client, connection, _names.Take(random), OperationKind.SetIfAbsent),
        < 12 => OnKeyAsync(client, connection, _names.Take(random), OperationKind.Delete),
        < 13 => AddToSetAsync(client, connection),
        < 15 => OnKeyAsync(client, connection, _counters.Take(random), random.Next(3) == 0 ? OperationKind.Get : OperationKind.Increment),
        < 18 => OnKeyAsync(client, connection, _lists.Take(random), random.Next(4) == 0 ? OperationKind.Get : OperationKind.Append),
        _ => AtBankAsync(connection, _banks[random.Next(_banks.Length)], random),
    };

    private async Task OnKeyAsync(int client, RespClient connection, KeyHistory history, OperationKind kind)
    {
        string key = history.Key;
        int number = history.Begin();
        string? argument = kind switch
        {
            OperationKind.Set or OperationKind.SetIfAbsent => $"{number}",
            OperationKind.Append => ListChecker.Element(client, number),
            _ => null,
        };
        string[] command = kind switch
        {
            OperationKind.Get => ["GET", key],
            OperationKind.Set => ["SET", key, argument!],
            OperationKind.SetIfAbsent => ["SET", key, argument!, "NX"],
            OperationKind.Delete => ["DEL", key],
            OperationKind.Increment => ["INCR", key],
            _ => ["APPEND", key, argument!],
        };
        var operation = new Operation(client, kind, key, argument, Stopwatch.GetTimestamp(), Operation.Never, null);
        bool open = true; // the outcome is unknown until a reply arrives
        try
        {
            var reply = await CallAsync(connection, command);
            if (reply.Kind != ReplyKind.Error)
                operation = operation with { End = Stopwatch.GetTimestamp(), Result = reply.Kind == ReplyKind.Nil ? null : reply.Text };
            open = !reply.IsDefiniteRefusal;
        }
        finally
        {
            if (open) history.Add(operation);
        }
    }

    private async Task AddToSetAsync(int client, RespClient connection)
    {
        int number;
        lock (_set) number = _set.Count;
        string key = $"{_prefix}:element:{client}:{number}";
        var outcome = WriteOutcome.Unknown;
        try
        {
            var reply = await CallAsync(connection, "SET", key, Keys.ValueOf(key));
            if (reply.IsOk) outcome = WriteOutcome.Acknowledged;
            if (reply.IsDefiniteRefusal) outcome = WriteOutcome.Refused;
        }
        finally
        {
            lock (_set) _set.Add(new Write(key, outcome));
        }
    }

    private async Task AtBankAsync(RespClient connection, Bank bank, Random random)
    {
        if (random.Next(2) == 0)
        {
            Count(await Noted(bank.TransferAsync(connection, random)), "a transfer");
            return;
        }

        var (reply, violation) = await Noted(bank.ReadAsync(connection));
        if (violation is not null)
            lock (_violations) _violations.Add(violation);
        Count(reply, "a read of a bank");
    }

    private async Task<Reply> CallAsync(RespClient connection, params string[] command)
    {
        var reply = await Noted(connection.CallAsync(command));
        Count(reply, string.Join(' ', command));
        return reply;
    }

    private async Task<T> Noted<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch
        {
            Counts.AddUnknown();
            throw;
        }
    }

    private void Count(Reply reply, string what)
    {
        if (reply.Kind != ReplyKind.Error) Counts.AddKnown();
        else if (reply.IsDefiniteRefusal) Counts.AddRefused();
        else if (reply.IsUnknownOutcome) Counts.AddUnknown();
        else throw new InvalidOperationException($"{what}: {reply}");
    }

    private async Task<Reply> ReadLastAsync(RespClient client, KeyHistory history)
    {
        long begin = Stopwatch.GetTimestamp();
        var reply = await client.AnswerAsync("GET", history.Key);
        if (reply.Kind == ReplyKind.Error) throw new InvalidOperationException($"GET {history.Key}: {reply}");
        history.Add(new Operation(-1, OperationKind.Get, history.Key, null, begin, Stopwatch.GetTimestamp(),
            reply.Kind == ReplyKind.Nil ? null : reply.Text));
        return reply;
    }
}
