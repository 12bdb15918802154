using System.Runtime.CompilerServices;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Lz4;
using Cluster.Storage.Archive.Stores;

// Binaries that were built against 0.3.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(AgeException))]
[assembly: TypeForwardedTo(typeof(AgeProblem))]
[assembly: TypeForwardedTo(typeof(Lz4Exception))]
[assembly: TypeForwardedTo(typeof(Lz4Problem))]
[assembly: TypeForwardedTo(typeof(ObjectStoreException))]
[assembly: TypeForwardedTo(typeof(ObjectStoreProblem))]
[assembly: TypeForwardedTo(typeof(RetryPolicy))]
