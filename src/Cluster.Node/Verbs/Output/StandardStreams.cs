using System.Text;
using Cluster.Platform;

namespace Cluster.Node.Verbs.Output;

/// <summary>Not an IOException, so that a verb does not mistake it for a failure of its own files or connections.</summary>
internal sealed class StandardOutputException(string cause) : Exception($"standard output cannot be written: {cause}");

/// <summary>Keeps a closed standard stream, or one on a full disk, from ending the process with a stack trace.</summary>
internal static class StandardStreams
{
    /// <summary>Of output that goes to a file or a pipe. The code page of a Windows console would lose characters.</summary>
    public static Encoding PipeEncoding => OperatingSystem.IsWindows() ? new UTF8Encoding(false) : Console.OutputEncoding;

    /// <summary>Replaces the writers of the console, then runs the program. A verb whose output is lost fails.</summary>
    public static async Task<int> RunAsync(Func<Task<int>> program)
    {
        // Unlike any other encoding, this leaves the console's code page as it is.
        if (OperatingSystem.IsWindows()) Console.OutputEncoding = new UnicodeEncoding(bigEndian: false, byteOrderMark: false);
        Console.SetOut(Open(1, Console.OpenStandardOutput, static cause => throw new StandardOutputException(cause)));
        // There is no place left to report this failure. The next line is tried again.
        Console.SetError(Open(2, Console.OpenStandardError, static _ => { }));
        try
        {
            CurrentPlatform.Require();
            return await program().ConfigureAwait(false);
        }
        catch (Exception e) when (e is StandardOutputException or PlatformNotSupportedException)
        {
            await Console.Error.WriteLineAsync($"cluster: {e.Message}").ConfigureAwait(false);
            return e is StandardOutputException ? ExitCode.Failed : ExitCode.Refused;
        }
    }

    /// <summary>
    /// For a verb that exports data. The console's stream ignores a pipe whose reader has ended, which suits `| head` on a listing.
    /// The returned writer fails instead. Any other writer than the console's is returned as it is.
    /// </summary>
    public static TextWriter FailingWithoutReader(TextWriter output)
    {
        if (output != Console.Out || !Console.IsOutputRedirected || !ProcessCalls.IsInherited(1)) return output;
        var pipe = new FileStream(ProcessCalls.BorrowHandle(1), FileAccess.Write, bufferSize: 0);

        // In a file, this stream would keep a position of its own, and overwrite what standard error has appended.
        if (pipe.CanSeek) return output;
        return Open(1, () => pipe, static cause => throw new StandardOutputException(cause));
    }

    private static StreamWriter Open(int descriptor, Func<Stream> open, Action<string> failed)
    {
        bool isRedirected = descriptor == 1 ? Console.IsOutputRedirected : Console.IsErrorRedirected;
        var stream = new GuardedStream(ProcessCalls.IsInherited(descriptor) ? open() : null, failed);
        return new StreamWriter(stream, isRedirected ? PipeEncoding : Console.OutputEncoding) { AutoFlush = true };
    }

    private sealed class GuardedStream(Stream? inner, Action<string> failed) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            try
            {
                if (inner is null) failed("it is closed");
                else inner.Write(buffer);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                failed(e.GetBaseException().Message);
            }
        }

        public override void Flush() => inner?.Flush();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
