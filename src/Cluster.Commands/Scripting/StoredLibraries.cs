using System.Text;

namespace Cluster.Commands.Scripting;

internal sealed record LibraryInfo(string Name, int SourceBytes, FunctionInfo[] Functions);

/// <summary>The function libraries, replicated like keys. Only those of the first shard count.</summary>
internal sealed class StoredLibraries
{
    public const int LibrariesMax = 1024;

    private const int SourceBytesMax = 16 << 20;
    private const int CatalogBytesMax = 1 << 20;

    /// <summary>The name of a library follows.</summary>
    public static readonly byte[] SourcePrefix = SourceKey("");

    private static readonly byte[] CatalogKey = ScriptKeys.Of("fn/catalog");

    private readonly Keyspace _keys;

    /// <param name="isShared">They are only read, so they may be those of another shard.</param>
    public StoredLibraries(Keyspace keys, bool isShared = false)
    {
        _keys = keys;
        byte[] catalog = (isShared ? ScriptKeys.ReadShared(keys, CatalogKey) : ScriptKeys.Read(keys, CatalogKey)) ?? [];
        int at = 0;
        while (at < catalog.Length)
        {
            var library = new LibraryInfo(Text()!, Number(), new FunctionInfo[Number()]);
            foreach (ref var function in library.Functions.AsSpan()) function = new FunctionInfo(Text()!, Text(), (ScriptFlags)Number());
            keys.Spend(library.Functions.Length);
            All.Add(library);
        }

        int Number() => (int)Varint.Read(catalog, ref at);

        string? Text() => Number() - 1 is >= 0 and var length ? Encoding.Latin1.GetString(catalog, (at += length) - length, length) : null;
    }

    public List<LibraryInfo> All { get; } = [];

    public bool HasChanged { get; private set; }

    public static ScriptException TooMany() => TooLarge($"{LibrariesMax} libraries");

    /// <summary>Loads the library that has the function into the engine. Null if there is no such function.</summary>
    public static CompiledCode? LibraryOf(ReadOnlySpan<byte> function, Keyspace keys, ScriptEngine engine)
    {
        Span<byte> name = stackalloc byte[Shebang.NameLengthMax];
        if (Ascii.ToLower(function, name, out int length) != System.Buffers.OperationStatus.Done) return null;
        var key = ScriptKeys.Of("fn/function/"u8, name[..length], stackalloc byte[ScriptKeys.LengthMax]);
        var entry = keys.Commands.TryReadCode(key, isImmutable: false, out byte[]? shared) ? shared : keys.ReadString(key).Span;
        if (entry.IsEmpty) return null;
        return engine.Libraries.FindByHash(entry[..ScriptHash.Length])
            ?? (ReadSource(keys, Encoding.Latin1.GetString(entry[ScriptHash.Length..])) is { } source ? engine.LoadLibrary(source) : null);
    }

    /// <summary>Null if it was deleted since its name was read from the first shard.</summary>
    public static byte[]? ReadSource(Keyspace keys, string library) => ScriptKeys.ReadShared(keys, SourceKey(library));

    public static bool HasSource(Keyspace keys, LibraryInfo library, ReadOnlySpan<byte> source) =>
        library.SourceBytes == source.Length && source.SequenceEqual(ScriptKeys.Read(keys, SourceKey(library.Name)));

    public LibraryInfo? Find(string name) => All.Find(library => library.Name == name);

    /// <summary>Deletes those libraries and adds these, or changes nothing.</summary>
    /// <exception cref="ScriptException">A name is taken, or the libraries are too large.</exception>
    public void Change(IReadOnlyCollection<LibraryInfo> deleted, IReadOnlyCollection<(string Name, CompiledCode Code)> added)
    {
        LibraryInfo[] libraries =
            [.. All.Except(deleted), .. added.Select(next => new LibraryInfo(next.Name, next.Code.Source.Length, next.Code.Functions))];
        CheckNames(libraries);
        var catalog = Encode(libraries);
        if (libraries.Length > LibrariesMax) throw TooMany();
        if (libraries.Sum(library => (long)library.SourceBytes) > SourceBytesMax) throw TooLarge($"{SourceBytesMax >> 20} MiB of source");
        if (catalog.Length > CatalogBytesMax) throw TooLarge($"{CatalogBytesMax >> 20} MiB of names and descriptions");

        HasChanged = deleted.Count + added.Count > 0;
        foreach (var library in deleted)
        {
            _keys.Staged.Delete(SourceKey(library.Name));
            foreach (var function in library.Functions) _keys.Staged.Delete(FunctionKey(function));
        }

        foreach (var (name, code) in added)
        {
            _keys.Staged.Put(SourceKey(name), code.Source);
            foreach (var function in code.Functions)
                _keys.Staged.Put(FunctionKey(function), [.. code.Hash, .. Encoding.Latin1.GetBytes(name)]);
        }

        if (libraries.Length > 0) _keys.Staged.Put(CatalogKey, catalog.Span);
        else if (All.Count > 0) _keys.Staged.Delete(CatalogKey);
    }

    private static byte[] SourceKey(string library) => ScriptKeys.Of("fn/source/" + library);

    private static byte[] FunctionKey(FunctionInfo function) => ScriptKeys.Of("fn/function/" + function.Name.ToLowerInvariant());

    private static void CheckNames(LibraryInfo[] libraries)
    {
        HashSet<string> names = [], functions = new(StringComparer.OrdinalIgnoreCase);
        foreach (var library in libraries)
        {
            if (!names.Add(library.Name)) throw new ScriptException($"ERR Library {library.Name} already exists");
            foreach (var function in library.Functions)
                if (!functions.Add(function.Name)) throw new ScriptException($"ERR Function {function.Name} already exists");
        }
    }

    private static ByteBuffer Encode(LibraryInfo[] libraries)
    {
        var catalog = new ByteBuffer();
        foreach (var library in libraries)
        {
            Text(library.Name);
            catalog.AppendVarint(library.SourceBytes);
            catalog.AppendVarint(library.Functions.Length);
            foreach (var function in library.Functions)
            {
                Text(function.Name);
                Text(function.Description);
                catalog.AppendVarint((long)function.Flags);
            }
        }

        return catalog;

        void Text(string? text)
        {
            catalog.AppendVarint(text?.Length + 1 ?? 0);
            catalog.Append(Encoding.Latin1.GetBytes(text ?? ""));
        }
    }

    private static ScriptException TooLarge(string limit) => new($"ERR the function libraries are too many or too large: at most {limit}");
}
