namespace Cluster.ObjectStores.Stores;

/// <summary>Requests by the classes in which stores bill them.</summary>
/// <param name="Puts">An upload in several parts counts once.</param>
/// <param name="Gets">Downloads and look-ups.</param>
internal readonly record struct StoreRequests(long Puts, long Lists, long Gets, long Deletes)
{
    /// <summary>Of the uploads that the store has answered.</summary>
    public long PutBytes { get; init; }

    /// <summary>Of the downloads that were begun.</summary>
    public long GetBytes { get; init; }
}

/// <summary>Counts the requests to one store. Thread-safe.</summary>
internal sealed class RequestCounter
{
    /// <summary>The names in one response to a listing, at most services.</summary>
    public const int PageLength = 1000;

    private long _puts, _lists, _gets, _deletes, _putBytes, _getBytes;

    public StoreRequests Total =>
        new(Volatile.Read(ref _puts), Volatile.Read(ref _lists), Volatile.Read(ref _gets), Volatile.Read(ref _deletes))
        {
            PutBytes = Volatile.Read(ref _putBytes),
            GetBytes = Volatile.Read(ref _getBytes),
        };

    public void CountPut(long bytes) => Interlocked.Add(ref _putBytes, bytes);

    public void CountGet(long bytes) => Interlocked.Add(ref _getBytes, bytes);

    public void Count(string operation)
    {
        switch (operation)
        {
            case "put": Interlocked.Increment(ref _puts); break;
            case "list": Interlocked.Increment(ref _lists); break;
            case "delete": Interlocked.Increment(ref _deletes); break;
            default: Interlocked.Increment(ref _gets); break;
        }
    }
}
