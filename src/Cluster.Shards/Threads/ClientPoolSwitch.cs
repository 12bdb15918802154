using System.Runtime.CompilerServices;

namespace Cluster.Shards.Threads;

/// <summary>Awaiting it continues in <see cref="NodePools.Clients"/>, behind the work that waits there.</summary>
/// <param name="isNeeded">False: the caller goes on where it is.</param>
internal readonly struct ClientPoolSwitch(bool isNeeded) : INotifyCompletion
{
    public bool IsCompleted => !isNeeded;

    public ClientPoolSwitch GetAwaiter() => this;

    public void OnCompleted(Action continuation) => AwaitScope.AtEnd(
        static next => NodePools.Clients.Post(() => AwaitScope.Run(static action => ((Action)action!)(), next)), continuation);

    public void GetResult()
    {
    }
}
