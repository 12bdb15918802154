namespace Cluster.Scenarios.Harness;

/// <summary>
/// An ext4 file system on a loop device, which can be frozen or filled. While it is frozen, every write and sync blocks, even in a killed
/// process.
/// </summary>
internal sealed class SmallDisk : IDisposable
{
    private readonly string _image;

    public SmallDisk(string folder, long bytes)
    {
        Folder = folder;
        _image = folder + ".image";
        Directory.CreateDirectory(folder);
        using (var image = File.Create(_image)) image.SetLength(bytes);
        Shell.Run("mkfs.ext4", "-q", "-F", "-m", "0", "-O", "^has_journal", _image);
        Shell.Run("mount", "-o", "loop", _image, folder);
    }

    public string Folder { get; }

    public bool IsFrozen { get; private set; }

    public bool IsFull => File.Exists(Filler);

    private string Filler => Path.Combine(Folder, "filler");

    /// <summary>The reason why such disks cannot be created here, or null.</summary>
    public static string? WhyNot()
    {
        using var folder = new Folder();
        try
        {
            using var disk = new SmallDisk(Path.Combine(folder.Path, "probe"), 4 << 20);
            disk.Freeze();
            return null;
        }
        catch (InvalidOperationException failure)
        {
            return failure.Message;
        }
    }

    public void Freeze()
    {
        if (IsFrozen) return;
        Shell.Run("fsfreeze", "-f", Folder);
        IsFrozen = true;
    }

    public void Thaw()
    {
        if (!IsFrozen) return;
        Shell.Run("fsfreeze", "-u", Folder);
        IsFrozen = false;
    }

    /// <summary>
    /// Fills the disk until at most this many bytes are free. If a node takes space concurrently, the free space is measured again.
    /// </summary>
    public void Fill(long leave)
    {
        const int Attempts = 10;
        string? failure = null;
        for (int i = 0; i < Attempts; i++)
        {
            Empty();
            long taken = new DriveInfo(Folder).AvailableFreeSpace - leave;
            if (taken <= 0) return;
            failure = Shell.Try("fallocate", "-l", taken.ToString(), Filler);
            if (failure is null) return;
        }

        throw new InvalidOperationException(failure);
    }

    public void Empty() => File.Delete(Filler);

    /// <summary>The disk must no longer be in use.</summary>
    public void Dispose()
    {
        Thaw();
        Shell.Try("umount", "-l", Folder);
        File.Delete(_image);
    }
}
