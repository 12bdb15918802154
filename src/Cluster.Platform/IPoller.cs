using System.Net.Sockets;
using Cluster.Platform.Linux;

namespace Cluster.Platform;

/// <summary>Tells one thread which of many sockets are ready, with the flags of <see cref="Epoll"/>. Only that thread polls.</summary>
internal interface IPoller : IDisposable
{
    /// <summary>An event of the last poll.</summary>
    (long Key, uint Flags) this[int index] { get; }

    /// <summary>The socket is armed for reading and writing.</summary>
    /// <exception cref="IOException">The kernel has no room for it.</exception>
    void Add(Socket socket, long key);

    /// <summary>The owner has read all input, or filled the output, and needs another event.</summary>
    void Arm(long key, uint flags);

    /// <summary>Before the socket is closed.</summary>
    void Remove(long key);

    /// <summary>Returns the number of events, which may be 0 even after a wait.</summary>
    int Poll(bool waits);

    /// <summary>Ends the current wait or the next one.</summary>
    void Wake();
}
