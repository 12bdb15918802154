using Cluster.Platform.Linux;

namespace Cluster.Actors.Dispatch;

/// <summary>The owner of a socket that an <see cref="EventLoop"/> polls.</summary>
internal interface IPolledSocket
{
    /// <summary>On the loop's thread, with flags of <see cref="Epoll"/>. It may only post work.</summary>
    void OnEvent(uint flags);
}
