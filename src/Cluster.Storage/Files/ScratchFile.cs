namespace Cluster.Storage.Files;

/// <summary>A temporary file without a name. Its space is freed when it is closed or the process dies.</summary>
internal static class ScratchFile
{
    /// <param name="folder">Null: the system's temporary folder.</param>
    public static FileStream Create(string? folder)
    {
        var files = new PosixFileLayer();
        folder = Path.GetFullPath(folder ?? Path.GetTempPath());
        files.CreateFolder(folder);
        var path = Path.Combine(folder, $"scratch-{Guid.NewGuid():N}.tmp");
        var handle = PosixFileLayer.OpenHandle(path, Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL);
        files.Delete(path);
        return new FileStream(handle, FileAccess.ReadWrite, bufferSize: 0);
    }
}
