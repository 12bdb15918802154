using System.Diagnostics;

namespace Cluster.Storage.Tests.Platform;

/// <summary>A private tmpfs of a few megabytes that can really be filled or made read-only.</summary>
internal sealed class SmallFileSystem : IDisposable
{
    public SmallFileSystem(long bytes)
    {
        Folder = Directory.CreateTempSubdirectory("cluster-small-").FullName;
        try
        {
            Run("mount", "-t", "tmpfs", "-o", $"size={bytes}", "tmpfs", Folder);
        }
        catch
        {
            Directory.Delete(Folder);
            throw;
        }
    }

    public string Folder { get; }

    private string Filler => Path.Combine(Folder, "filler");

    public void MakeReadOnly() => Run("mount", "-o", "remount,ro", Folder);

    public void MakeWritable() => Run("mount", "-o", "remount,rw", Folder);

    /// <summary>Fills the file system, leaving this many bytes free.</summary>
    public void Fill(long leave = 0)
    {
        using var file = new FileStream(Filler, FileMode.Append);
        var free = new DriveInfo(Folder).AvailableFreeSpace - leave;
        var bytes = new byte[4096];
        try
        {
            for (; free >= bytes.Length; free -= bytes.Length)
                file.Write(bytes);
            file.Flush();
        }
        catch (IOException) when (leave == 0)
        {
            // Full.
        }
    }

    public void Empty() => File.Delete(Filler);

    public void Dispose()
    {
        Run("umount", "-l", Folder);
        Directory.Delete(Folder);
    }

    private static void Run(string program, params string[] arguments)
    {
        try
        {
            using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
            var said = process.StandardError.ReadToEnd();
            process.WaitForExit();
            if (process.ExitCode != 0)
                throw new InvalidOperationException($"{program} {string.Join(' ', arguments)}: {said.Trim()}");
        }
        catch (System.ComponentModel.Win32Exception error)
        {
            throw new InvalidOperationException($"{program}: {error.Message}");
        }
    }
}
