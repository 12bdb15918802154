using System.Net;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>A line of a table: a server, and how clients use it. Several may share a server.</summary>
/// <param name="Server">Null if it is not installed or did not start. Its figures are then missing.</param>
internal sealed record Contender(string Name, Server? Server)
{
    public Routing Routing { get; init; }

    /// <summary>The work that is measured on it; null for all.</summary>
    public Work[]? Only { get; init; }

    /// <summary>What happens to the server during each round. The round then lasts as long as that does.</summary>
    public Action? During { get; init; }

    /// <summary>Replaces the server's <see cref="Target.Wait"/>.</summary>
    public string[]? Wait { get; init; }

    /// <summary>Replaces the server's addresses.</summary>
    public DnsEndPoint? Address { get; init; }

    /// <summary>Each timed round also counts all but the system calls.</summary>
    public bool CountsRounds { get; init; }

    public Target Target => Server!.Target with
    {
        Routing = Routing, Wait = Wait ?? Server.Target.Wait, Addresses = Address is null ? Server.Target.Addresses : [Address],
    };

    public bool Takes(Work work) => Only?.Contains(work) != false;
}
