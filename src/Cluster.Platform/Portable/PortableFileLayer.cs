using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Portable;

/// <summary>The portable form's files. It keeps Windows's rules on every system, so that tests on Linux run the same logic.</summary>
internal sealed class PortableFileLayer() : ReopeningFileLayer(new PortableDisk()), ISystemFiles
{
    public SafeFileHandle OpenHandle(string path, FileMode mode, FileAccess access) => PortableDisk.OpenHandle(path, mode, access);

    public IDataFile Wrap(SafeFileHandle handle, string path) => new PortableDataFile(handle, path);

    public bool TryLock(SafeFileHandle handle, string path, bool shared) =>
        OperatingSystem.IsWindows() ? Kernel32.TryLock(handle, path, shared) : Unix.TryLock(handle, path, shared);

    public void Unlock(SafeFileHandle handle)
    {
        if (OperatingSystem.IsWindows()) Kernel32.Unlock(handle);
        else Unix.Unlock(handle);
    }

    public bool TryLink(string from, string to) => PortableDisk.TryLink(from, to);

    /// <summary>On Unix a rename could replace the empty folder that another process has just created.</summary>
    public override void CreateChildFolder(string path)
    {
        if (OperatingSystem.IsWindows()) base.CreateChildFolder(path);
        else Unix.CreateFolder(path);
    }
}
