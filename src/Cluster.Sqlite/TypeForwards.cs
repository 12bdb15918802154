using System.Runtime.CompilerServices;
using Cluster.Storage.Sqlite;

// Binaries that were built against 0.3.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(LtxException))]
[assembly: TypeForwardedTo(typeof(LtxProblem))]
[assembly: TypeForwardedTo(typeof(TxId))]
