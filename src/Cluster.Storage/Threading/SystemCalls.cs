using System.Runtime.InteropServices;

namespace Cluster.Storage.Log;

/// <summary>The numbers of Linux's calls for which the C library has no function.</summary>
internal readonly record struct SystemCalls(long Futex, long SetScheduling, long GetScheduling)
{
    public static SystemCalls Of(Architecture processor) => processor switch
    {
        Architecture.X64 => new(202, 314, 315),
        Architecture.Ppc64le => new(221, 355, 356),
        Architecture.S390x => new(238, 345, 346),
        _ => new(98, 274, 275),
    };
}
