namespace Cluster.Server.Resources;

/// <summary>The connection limits of both ports, chosen to leave file descriptors for storage and peers.</summary>
internal readonly record struct ConnectionCapacity(int Clients, int Http)
{
    /// <summary>Several times what an idle connection with TLS takes.</summary>
    private const int MemoryPerHttpConnection = 256 << 10;

    private const int AutomaticHttpMax = 10_000;
    private const int ConnectionsMin = 8;
    private const int FilesMin = 8;

    /// <summary>For the runtime's assemblies, peers and the archive.</summary>
    private const int ProcessDescriptors = 256;

    private const int ShardDescriptors = 2;

    public static int HttpFor(long memoryBytes) => (int)Math.Min(memoryBytes / MemoryPerHttpConnection, AutomaticHttpMax);

    public static ConnectionCapacity Of(int clientsMax, int httpMax, int shards, long descriptors)
    {
        // A quarter of the rest is left for log and data files.
        long spare = (descriptors - ProcessDescriptors - shards * ShardDescriptors) / 4 * 3;
        int http = (int)Math.Max(Math.Min(spare / 8, httpMax), ConnectionsMin);
        return new ConnectionCapacity((int)Math.Min(clientsMax, Math.Max(spare - http, ConnectionsMin)), http);
    }

    /// <summary>How many segments and data files may be open at once: that quarter, and the active segments.</summary>
    public static int FilesOf(int shards, long descriptors) =>
        shards + (int)Math.Max((descriptors - ProcessDescriptors - shards * ShardDescriptors) / 4, FilesMin);
}
