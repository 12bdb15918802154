using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Linux;

/// <summary>The Linux form's files. What it creates is accessible to its owner only.</summary>
internal sealed class PosixFileLayer : IFileLayer, ISystemFiles
{
    /// <exception cref="PlatformNotSupportedException">The flags of <see cref="Libc"/> mean something else on this system.</exception>
    public PosixFileLayer()
    {
        if (!CurrentPlatform.HasLinuxForm)
            throw new PlatformNotSupportedException($"this file layer needs Linux, and this is {RuntimeInformation.RuntimeIdentifier}");
    }

    public static Guid ReadBootId()
    {
        const string Path = "/proc/sys/kernel/random/boot_id";
        return File.Exists(Path) && Guid.TryParse(File.ReadAllText(Path).AsSpan().Trim(), out var id) ? id : Guid.Empty;
    }

    public IDataFile Open(string path, FileOpening opening) => new PosixDataFile(OpenHandle(path, opening.Mode(), opening.Access()), path);

    public bool FileExists(string path) => FolderEntries.FileExists(path);

    public bool FolderExists(string path) => FolderEntries.FolderExists(path);

    public long FileLength(string path) => FolderEntries.FileLength(path);

    public void CreateFolder(string path)
    {
        if (Path.GetDirectoryName(path) is { Length: > 0 } parent && !FolderExists(parent))
            CreateFolder(parent);
        Unix.CreateFolder(path);
    }

    public IReadOnlyList<string> ListFiles(string folder) => FolderEntries.ListFiles(folder);

    public void Rename(string from, string to) => Unix.Rename(from, to);

    public void Delete(string path) => FolderEntries.Delete(path);

    public void DeleteFolder(string path) => FolderEntries.DeleteFolder(path);

    public void SyncFolder(string folder) => Unix.SyncFolder(folder);

    public long FreeBytes(string folder) => FolderEntries.FreeBytes(folder);

    SafeFileHandle ISystemFiles.OpenHandle(string path, FileMode mode, FileAccess access) => OpenHandle(path, mode, access);

    IDataFile ISystemFiles.Wrap(SafeFileHandle handle, string path) => new PosixDataFile(handle, path);

    bool ISystemFiles.TryLock(SafeFileHandle handle, string path, bool shared) => Unix.TryLock(handle, path, shared);

    void ISystemFiles.Unlock(SafeFileHandle handle) => Unix.Unlock(handle);

    bool ISystemFiles.TryLink(string from, string to) => Unix.TryLink(from, to);

    void ISystemFiles.CreateChildFolder(string path) => Unix.CreateFolder(path);

    private static SafeFileHandle OpenHandle(string path, FileMode mode, FileAccess access)
    {
        var flags = Libc.O_CLOEXEC | (access == FileAccess.Read ? Libc.O_RDONLY : Libc.O_RDWR) | mode switch
        {
            FileMode.Open => 0,
            FileMode.OpenOrCreate => Libc.O_CREAT,
            FileMode.CreateNew => Libc.O_CREAT | Libc.O_EXCL,
            FileMode.Create => Libc.O_CREAT | Libc.O_TRUNC,
            _ => throw new ArgumentOutOfRangeException(nameof(mode)),
        };
        while (true)
        {
            var descriptor = Libc.Open(path, flags, (int)Unix.NewFileMode);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);
            if (Marshal.GetLastPInvokeError() != Libc.EINTR)
                throw FileErrors.Last("open", path);
        }
    }
}
