using System.Runtime.CompilerServices;
using Cluster.Node.Hosting;

// Users' HOCON files name this type with this assembly.
[assembly: TypeForwardedTo(typeof(AkkaLogger))]
