using System.Runtime.CompilerServices;
using Cluster.Actors.Dispatch;

// Programs that were built against 0.2.0 look for it in this assembly.
[assembly: TypeForwardedTo(typeof(Epoll))]

namespace Cluster.Actors.Dispatch;

/// <summary>The owner of a socket that an <see cref="EventLoop"/> polls.</summary>
public interface IPolledSocket
{
    /// <summary>On the loop's thread, with flags of <see cref="Epoll"/>. It may only post work.</summary>
    void OnEvent(uint flags);
}
