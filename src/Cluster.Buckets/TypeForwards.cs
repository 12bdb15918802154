using System.Runtime.CompilerServices;
using Cluster.Buckets;

// Binaries that were built against 0.3.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(BucketError))]
[assembly: TypeForwardedTo(typeof(BucketException))]
[assembly: TypeForwardedTo(typeof(ReplicationBatch))]
[assembly: TypeForwardedTo(typeof(ReplicationCursor))]
