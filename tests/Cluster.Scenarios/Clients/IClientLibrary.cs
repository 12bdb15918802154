namespace Cluster.Scenarios.Clients;

/// <summary>A client as an application uses it. One call at a time.</summary>
internal interface IClientLibrary : IDisposable
{
    /// <summary>Sets each key to its own name. Returns "OK" or the client's error for each.</summary>
    Task<string[]> SetAsync(string[] keys);

    /// <summary>DBSIZE and a whole SCAN; a cluster client asks every master.</summary>
    Task<(long Size, string[] Keys)> ListAsync();
}
