using System.Runtime.CompilerServices;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Wire;

// Binaries that were built against 0.2.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(Epoll))]
[assembly: TypeForwardedTo(typeof(LargeArrays))]
