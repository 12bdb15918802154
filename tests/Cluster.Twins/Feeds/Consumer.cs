using Cluster.Feed;

namespace Cluster.Twins.Feeds;

/// <summary>Reads a slot of a database or bucket now and then, each time at another node.</summary>
internal sealed class Consumer(Run run, string name, FeedSource source, Action<FeedChange> apply) : IAsyncDisposable
{
    private string? _cursor;
    private int _readings;

    /// <summary>The reason of each copy. One that is not needed would hide wrong changes.</summary>
    public List<string> Copies { get; } = [];

    /// <summary>Creates the slot, and applies all that has been committed.</summary>
    public async Task CatchUpAsync()
    {
        using var client = Connect();
        if (_cursor is null) await client.CreateAsync();
        await foreach (var batch in client.ReadAsync(_cursor, FeedRange.UntilNow))
        {
            if (batch.Changes is [.., { HasMore: true }]) throw new InvalidOperationException("a batch ends inside a transaction");
            Copies.AddRange(batch.Changes.Where(change => change.Reason is not (null or "drop")).Select(change => change.Reason!));
            foreach (var change in batch.Changes) apply(change);
            _cursor = batch.Cursor;
        }

        await client.ConfirmAsync(_cursor!);
    }

    public async ValueTask DisposeAsync()
    {
        using var client = Connect();
        await client.DropAsync();
    }

    private FeedClient Connect() => new(
        $"{run.Name}-{name}", run.Servers.HttpFrom(run.Seed + _readings++).Split(',').Select(node => new Uri(node)),
        new() { User = Servers.User, Password = Servers.Password, Handler = run.Servers.Http(), Source = source });
}
