using System.Net.Sockets;
using System.Runtime.InteropServices;
using Cluster.Platform.Linux;
using Cluster.Platform.Portable;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>Chooses between the Linux form and the portable one, once for the process. Only this folder calls the system.</summary>
internal static class CurrentPlatform
{
    public const string Variable = "CLUSTER_PLATFORM";

    /// <summary>The constants and structures of <see cref="Libc"/> mean something else on other systems.</summary>
    public static readonly bool HasLinuxForm = OperatingSystem.IsLinux() && Environment.Is64BitProcess && BitConverter.IsLittleEndian;

    private static readonly Lazy<bool> Choice = new(() => ChoosesPortable(Environment.GetEnvironmentVariable(Variable), HasLinuxForm));
    private static readonly Lazy<ISystemFiles> ChosenFiles = new(() => IsPortable ? new PortableFileLayer() : new PosixFileLayer());

    /// <exception cref="PlatformNotSupportedException">No form runs here, or the variable names none that does.</exception>
    public static bool IsPortable => Choice.Value;

    public static ISystemFiles Files => ChosenFiles.Value;

    /// <summary>Changes with every boot of the machine. Empty if it is unknown.</summary>
    public static Guid BootId => IsPortable ? Guid.Empty : PosixFileLayer.ReadBootId();

    /// <summary>How many files and sockets the process may have open.</summary>
    public static long DescriptorsMax => OperatingSystem.IsWindows() ? int.MaxValue : Unix.DescriptorsMax();

    /// <summary>The resident memory. The Linux form leaves out files, which the kernel can take back.</summary>
    public static long ResidentBytes => IsPortable ? Environment.WorkingSet : LinuxProcess.ResidentBytes();

    /// <summary>Throws what <see cref="IsPortable"/> would, at a place where the caller can report it.</summary>
    public static void Require() => _ = IsPortable;

    public static bool ChoosesPortable(string? value, bool hasLinuxForm) => value?.Trim().ToLowerInvariant() switch
    {
        _ when !Environment.Is64BitProcess || !BitConverter.IsLittleEndian => throw new PlatformNotSupportedException(
            $"Cluster needs a 64-bit process on x64 or arm64, and this is {RuntimeInformation.RuntimeIdentifier}"),
        null or "" => !hasLinuxForm,
        "portable" => true,
        "linux" when hasLinuxForm => false,
        _ => throw new PlatformNotSupportedException(
            $"{Variable} is '{value}'; expected {(hasLinuxForm ? "'linux' or 'portable'" : "'portable' on this system")}"),
    };

    /// <exception cref="IOException">The process has no file descriptors left.</exception>
    public static IPoller CreatePoller() => IsPortable ? new SelectPoller() : new Epoll();

    /// <summary>
    /// Lets other threads see whether the calling one is blocked, and its processor time in ticks of 10 ms. The portable form cannot see
    /// that time, and counts a third of the elapsed time.
    /// </summary>
    public static Func<(bool IsBlocked, long ProcessorTicks)> WatchThisThread()
    {
        if (!IsPortable) return LinuxProcess.WatchThisThread();
        var thread = Thread.CurrentThread;
        return () => (thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin), Environment.TickCount64 / 30);
    }

    /// <summary>Processes with the same id can compare their readings of the boot clock. Empty if it is unknown.</summary>
    public static Guid BootClockId(Guid boot) => IsPortable || boot == Guid.Empty ? Guid.Empty : LinuxProcess.BootClockId(boot);

    /// <summary>Tells a folder from its copies, here and on other machines. Null if nothing does.</summary>
    public static string? PlaceOf(string folder) => IsPortable ? $"{Environment.MachineName} {folder}" : LinuxFolders.PlaceOf(folder);

    /// <summary>Whether it is a folder of this user, and no link. The portable form leaves the owner to the folder's permissions.</summary>
    public static bool IsOwnFolder(string folder) => IsPortable ? new DirectoryInfo(folder).LinkTarget is null : LinuxFolders.IsOwn(folder);

    /// <summary>For code on .NET's own files, whose flush hides a failed sync on Unix.</summary>
    /// <exception cref="IOException">The writes may not be on the disk.</exception>
    public static void Sync(SafeFileHandle file, string path)
    {
        try
        {
            if (OperatingSystem.IsWindows()) RandomAccess.FlushToDisk(file);
            else Unix.Sync(file, path);
        }
        catch (StorageFailedException error)
        {
            if (!FileErrors.IsUnsyncable(error)) throw new IOException(error.Message, error.Errno);
        }
    }

    /// <summary>A hint: the C library should keep little free memory.</summary>
    public static void KeepHeapSmall()
    {
        if (!IsPortable) LinuxProcess.KeepHeapSmall();
    }

    /// <summary>A hint: the C library should return its free memory to the system.</summary>
    public static void TrimHeap()
    {
        if (!IsPortable) LinuxProcess.TrimHeap();
    }

    /// <summary>A hint: the kernel should take no more than this ahead of the network.</summary>
    public static void LimitUnsent(Socket socket, int bytes)
    {
        try
        {
            if (!IsPortable) socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, Libc.TCP_NOTSENT_LOWAT, BitConverter.GetBytes(bytes));
        }
        catch (SocketException error) when (error.SocketErrorCode is SocketError.ProtocolOption or SocketError.OperationNotSupported)
        {
            // An emulated kernel may lack the option.
        }
    }
}
