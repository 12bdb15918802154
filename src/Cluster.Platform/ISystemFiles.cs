using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>The real file system, which has locks and handles too. On Unix, what it creates is accessible to its owner only.</summary>
internal interface ISystemFiles : IFileLayer
{
    /// <summary>
    /// Takes no lock and waits for none. Unlike with <see cref="IFileLayer.Open"/>, Windows needs the handle closed before the file is
    /// renamed, replaced or deleted, and makes a new name durable only with a sync of the file.
    /// </summary>
    SafeFileHandle OpenHandle(string path, FileMode mode, FileAccess access = FileAccess.ReadWrite);

    /// <summary>The result owns the handle.</summary>
    IDataFile Wrap(SafeFileHandle handle, string path);

    /// <summary>False if another handle holds the lock. It hinders no reads or writes, and ends with its process at the latest.</summary>
    bool TryLock(SafeFileHandle handle, string path, bool shared = false);

    /// <summary>Closing alone may release a lock late: a child process shares the descriptor between fork and exec.</summary>
    void Unlock(SafeFileHandle handle);

    /// <summary>Gives a file a further name, atomically. False if that name exists. On Windows the file loses its old name.</summary>
    bool TryLink(string from, string to);

    /// <summary>Fails if the parent is missing, so that it never recreates the folders of a volume that was unmounted.</summary>
    void CreateChildFolder(string path);
}
