namespace Cluster.Storage.Threading;

/// <summary>
/// A thread-safe reference count that starts at one, for the owner. Once it reaches zero the object is never used again. Keep it in a field
/// and never copy it.
/// </summary>
internal struct ReferenceCount()
{
    private int _count = 1;

    /// <summary>Returns false if the object has already been freed.</summary>
    public bool TryAdd()
    {
        while (true)
        {
            var seen = Volatile.Read(ref _count);
            if (seen == 0)
                return false;
            if (Interlocked.CompareExchange(ref _count, seen + 1, seen) == seen)
                return true;
        }
    }

    /// <summary>The caller must hold a reference, or the lock under which the owner releases its own.</summary>
    public void Add() => Interlocked.Increment(ref _count);

    /// <summary>Returns true for the last reference. The caller then frees the object.</summary>
    public bool RemoveIsLast() => Interlocked.Decrement(ref _count) == 0;
}
