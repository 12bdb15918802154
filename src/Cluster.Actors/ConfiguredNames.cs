using System.Runtime.CompilerServices;
using Cluster.Actors.Wire;

// reference.conf names this type with this assembly, and so do the copies of it that users keep.
[assembly: TypeForwardedTo(typeof(IControlMessage))]
