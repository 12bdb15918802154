using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;

namespace Cluster.Actors.Remoting;

/// <summary>How this node's last dial of each address has ended. Remoting does not tell that to the sender. Thread-safe.</summary>
internal sealed class Dials
{
    private const int AddressesMax = 1024;

    private readonly ConcurrentDictionary<string, string?> _failures = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="remote">A full Akka address.</param>
    public static string HostAndPort(string remote) => remote[(remote.IndexOf('@') + 1)..];

    /// <param name="failure">Null after a connection was made.</param>
    public void Note(Address remote, Exception? failure)
    {
        if (_failures.Count >= AddressesMax) _failures.Clear();
        _failures[$"{remote.Host}:{remote.Port}"] = failure switch
        {
            null => null,
            SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData } =>
                $"the name {remote.Host} does not resolve",
            SocketException { SocketErrorCode: SocketError.ConnectionRefused } => $"port {remote.Port} is closed",
            OperationCanceledException => $"port {remote.Port} does not answer",
            _ => failure.GetBaseException().Message.TrimEnd('.'),
        };
    }

    /// <summary>Null if it has succeeded, or none has ended yet.</summary>
    public string? FailureOf(string remote) => _failures.GetValueOrDefault(HostAndPort(remote));

    public bool HasReached(string remote) => _failures.TryGetValue(HostAndPort(remote), out string? failure) && failure is null;
}
