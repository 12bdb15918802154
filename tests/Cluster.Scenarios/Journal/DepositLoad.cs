using System.Collections.Concurrent;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Journal;

/// <summary>A client for each account. No amount is sent twice, and each is higher than those before it.</summary>
internal sealed class DepositLoad : IAsyncDisposable
{
    private const int Accounts = 24;

    private readonly ConcurrentQueue<(long Number, long Amount)>[] _acknowledged = new ConcurrentQueue<(long, long)>[Accounts];
    private readonly Task[] _clients;
    private long _amount;
    private volatile bool _isStopped;

    public DepositLoad(BankInstance[] instances) => _clients = [.. Enumerable.Range(0, Accounts).Select(async account =>
    {
        var (random, acknowledged) = (new Random(account), _acknowledged[account] = new());
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100 + account));
        while (!_isStopped && await pace.WaitForNextTickAsync())
        {
            long amount = Interlocked.Increment(ref _amount);
            try
            {
                acknowledged.Enqueue((await instances[random.Next(instances.Length)].DepositAsync(account, amount), amount));
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException or SocketException)
            {
                // The outcome is unknown: the deposit may appear, at most once.
                // HttpClient does not wrap the SocketException of a server that is killed just after it has accepted.
            }
        }
    })];

    public int Acknowledged => _acknowledged.Sum(account => account.Count);

    public Task ProgressesAsync()
    {
        int[] before = [.. _acknowledged.Select(account => account.Count)];
        return Poll.UntilAsync("every account takes deposits", () => _acknowledged.Zip(before).All(one => one.First.Count > one.Second));
    }

    /// <summary>Returns all stored deposits.</summary>
    public async Task<long[]> VerifyAsync(BankInstance instance)
    {
        long[][] statements = await Task.WhenAll(Enumerable.Range(0, Accounts).Select(instance.StatementAsync));
        foreach (var (statement, acknowledged) in statements.Zip(_acknowledged))
        {
            Assert.All(acknowledged, deposit => Assert.Equal(deposit.Amount, statement.ElementAtOrDefault((int)deposit.Number - 1)));
            Assert.Equal(acknowledged.Order(), acknowledged);
        }

        long[] all = [.. statements.SelectMany(statement => statement)];
        Assert.Equal(all.Length, all.Distinct().Count());
        return all;
    }

    public ValueTask DisposeAsync()
    {
        _isStopped = true;
        return new ValueTask(Task.WhenAll(_clients));
    }
}
