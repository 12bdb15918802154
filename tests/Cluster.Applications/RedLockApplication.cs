using RedLockNet;
using RedLockNet.SERedis;
using RedLockNet.SERedis.Configuration;
using StackExchange.Redis;

namespace Cluster.Applications;

/// <summary>Each item is a lock that the writer takes and holds. The reader must not get it until it is released.</summary>
internal sealed class RedLockApplication(string writer, string reader) : IApplication
{
    private static readonly TimeSpan Expiry = TimeSpan.FromHours(1);

    private readonly RedLockFactory _writer = Connect(writer);
    private readonly RedLockFactory _reader = Connect(reader);
    private readonly Dictionary<int, IRedLock> _held = [];

    public async Task PutAsync(int item) => _held[item] = Acquired(await _writer.CreateLockAsync($"{item}", Expiry));

    public async Task<string?> GetAsync(int item)
    {
        await using var rival = await _reader.CreateLockAsync($"{item}", Expiry);
        if (rival.IsAcquired) return "taken twice";
        if (rival.Status != RedLockStatus.Conflicted) throw new IOException($"the lock is {rival.Status}");
        await _held[item].DisposeAsync();
        return Report.ValueOf(item);
    }

    public async Task TourAsync(int tour)
    {
        var rivals = await Task.WhenAll(new[] { _writer, _reader }.Select(factory => factory.CreateLockAsync($"tour:{tour}", Expiry)));
        Report.Expect("both rivals hold a lock", false, rivals.All(rival => rival.IsAcquired));
        foreach (var rival in rivals) await rival.DisposeAsync();

        // The library extends a lock after half of its expiry.
        await using var next = Acquired(await _reader.CreateLockAsync($"tour:{tour}", TimeSpan.FromSeconds(2)));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (Acquired(next).ExtendCount == 0) await timer.WaitForNextTickAsync();
    }

    private static IRedLock Acquired(IRedLock attempt) =>
        attempt.IsAcquired ? attempt : throw new IOException($"the lock is {attempt.Status}");

    // One attempt: by default the library tries three times and pauses in between.
    private static RedLockFactory Connect(string address) => RedLockFactory.Create(
        [new RedLockMultiplexer(ConnectionMultiplexer.Connect(address))], new RedLockRetryConfiguration(retryCount: 1), null);
}
