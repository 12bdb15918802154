using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Cluster.Actors.Dispatch;

/// <summary>Linux's recv and send for a socket that never blocks. The layers of <see cref="Socket"/> add a twentieth to a read.</summary>
public static unsafe partial class SocketCalls
{
    public const int WouldBlock = -1;

    /// <summary>The connection is broken, or the socket is closed.</summary>
    public const int Failed = -2;

    private const int NoSignal = 0x4000;
    private const int Interrupted = 4, TryAgain = 11;

    /// <summary>Returns the number of bytes, 0 at the end of the input, or one of the constants.</summary>
    public static int Receive(SafeSocketHandle socket, Span<byte> buffer) => Transfer(socket, buffer, sends: false);

    /// <summary>Returns the number of bytes or one of the constants.</summary>
    public static int Send(SafeSocketHandle socket, ReadOnlySpan<byte> bytes) => Transfer(socket, bytes, sends: true);

    /// <summary>The reference keeps a concurrent close from giving the descriptor to another client.</summary>
    private static int Transfer(SafeSocketHandle socket, ReadOnlySpan<byte> bytes, bool sends)
    {
        if (!TryAddReference(socket)) return Failed;
        int descriptor = (int)socket.DangerousGetHandle(), count, error;
        fixed (byte* start = bytes)
        {
            do
            {
                count = (int)(sends ? send(descriptor, start, bytes.Length, NoSignal) : recv(descriptor, start, bytes.Length, 0));
                error = count < 0 ? Marshal.GetLastSystemError() : 0;
            }
            while (error == Interrupted);
        }

        socket.DangerousRelease();
        return count >= 0 ? count : error == TryAgain ? WouldBlock : Failed;
    }

    internal static bool TryAddReference(SafeSocketHandle socket)
    {
        bool isAdded = false;
        try
        {
            socket.DangerousAddRef(ref isAdded);
            return true;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    [LibraryImport("libc")]
    private static partial nint recv(int descriptor, byte* buffer, nint length, int flags);

    [LibraryImport("libc")]
    private static partial nint send(int descriptor, byte* bytes, nint length, int flags);
}
