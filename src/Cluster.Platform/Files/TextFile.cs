using System.Text;

namespace Cluster.Platform.Files;

/// <summary>A text file that a person has saved: UTF-8, or what its byte order mark says.</summary>
internal static class TextFile
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <inheritdoc cref="Read(FileStream)"/>
    public static string Read(string path)
    {
        using var file = File.OpenRead(path);
        return Read(file);
    }

    /// <exception cref="IOException">Also for any other bytes, because replacing them could change a password or a path.</exception>
    public static string Read(FileStream file)
    {
        try
        {
            using var reader = new StreamReader(file, Strict, leaveOpen: true);
            return reader.ReadToEnd();
        }
        catch (DecoderFallbackException)
        {
            // The decoder's message quotes the bytes, which may be part of a secret.
            throw new IOException($"{Path.GetFileName(file.Name)} is not valid UTF-8; save it as UTF-8");
        }
    }
}
