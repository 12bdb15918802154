using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Cluster.Node.Configuration.Hocon;

/// <summary>
/// Parses the HOCON of docs/configuration.md into Akka's tree. Akka's parser has no line numbers and silently misreads mistakes: a stray
/// brace ends the file, and a missing value swallows the next line.
/// </summary>
internal sealed class HoconParser
{
    public const int DepthMax = 256;

    private readonly HoconScanner _source;

    private HoconParser(string text) => _source = new HoconScanner(text);

    /// <exception cref="FormatException">The text is invalid. The message has the line number.</exception>
    public static Config Parse(string text)
    {
        var root = new HoconParser(text).Document();
        new HoconResolver(root).Resolve(root, depth: 0);
        return root.ToConfig();
    }

    private SourceValue Document()
    {
        var root = SourceValue.NewObject(line: 1);
        _source.SkipLines();
        if (_source.Take("{")) Block(root, depth: 0);
        else Entries(root, depth: 0);
        _source.SkipLines();
        return _source.AtEnd ? root : throw _source.Error(_source.Next == '}' ? "'}' closes nothing" : "text follows the last '}'");
    }

    private void Block(HoconValue target, int depth)
    {
        int line = _source.Line;
        Entries(target, depth);
        if (!_source.Take("}")) throw HoconScanner.Error(line, "'{' is never closed");
    }

    private void Entries(HoconValue target, int depth)
    {
        for (_source.SkipLines(); !_source.AtEnd && _source.Next != '}'; _source.SkipLines())
        {
            Entry(target, depth);
            _source.SkipBlanks();
            _source.Take(",");
        }
    }

    private void Entry(HoconValue target, int depth)
    {
        int line = _source.Line;
        var path = _source.Path();
        if (_source.Next == '"' && path[0].StartsWith("include", StringComparison.Ordinal))
            throw _source.Error("include is not supported; give several --config files");
        depth = Checked(depth + path.Count);
        foreach (string key in path[..^1]) target = ObjectAt(target, key, line);
        _source.SkipLines();
        if (_source.Take("{")) Block(ObjectAt(target, path[^1], line), depth);
        else if (_source.Take("=") || _source.Take(":")) Assign(target, path[^1], Value(depth));
        else throw HoconScanner.Error(line, "expected '=', ':' or '{' after the key");
    }

    private SourceValue Value(int depth)
    {
        var value = new SourceValue(_source.Line);
        _source.SkipLines();
        // On a later line, anything but a bracket could be the next key.
        if (_source.AtEnd || AtValueEnd || (_source.Line > value.Line && _source.Next is not ('{' or '[')))
            throw HoconScanner.Error(value.Line, "the value is missing; write \"\" for none, and quote a value that begins with # or //");
        bool isUnquoted = _source.Next != '"';
        while (!AtValueEnd)
        {
            if (_source.Take("{")) return ObjectAfter(value.Parts, depth);
            value.Parts.Add(Part(depth));
        }

        if (isUnquoted && value.Parts is [ValuePart.Text only]) value.Doubt = DoubtAbout(only.Value);
        return value;
    }

    private string? DoubtAbout(string unquoted) =>
        _source.AtComment && !char.IsWhiteSpace(unquoted[^1]) ? "ends where # or // begins a comment; write it in double quotes"
        : unquoted.TrimEnd() is ['\'', .., '\''] or ['\u201c', .., '\u201d']
            ? "includes its quotes; only straight double quotes enclose a value"
        : null;

    private bool AtValueEnd => _source.AtLineEnd || _source.Next is ',' or '}' or ']';

    /// <summary>As in Akka.NET, a block replaces a substitution before it.</summary>
    private SourceValue ObjectAfter(List<ValuePart> before, int depth)
    {
        var block = SourceValue.NewObject(_source.Line);
        Block(block, depth);
        bool isAlone = before is [] or [ValuePart.Substitution] or [ValuePart.Substitution, ValuePart.Text { IsSpace: true }];
        return isAlone && string.IsNullOrWhiteSpace(_source.Unquoted(isKey: false)) && AtValueEnd
            ? block
            : throw _source.Error("an object cannot be joined with another value");
    }

    private ValuePart Part(int depth)
    {
        if (_source.Next == '"') return new ValuePart.Text(_source.Quoted(), IsSpace: false);
        if (_source.Take("[")) return new ValuePart.List(Elements(Checked(depth + 1)));
        if (_source.Take("${?")) throw _source.Error("${?…} and environment variables are not supported; use -D key=\"$VARIABLE\"");
        if (_source.Take("${"))
        {
            var path = _source.Path();
            return _source.Take("}") ? new ValuePart.Substitution(path) : throw _source.Error("'${' is never closed");
        }

        string text = _source.Unquoted(isKey: false);
        return text.Length > 0
            ? new ValuePart.Text(text, string.IsNullOrWhiteSpace(text))
            : throw _source.Error($"a value with '{_source.Next}' needs quotes");
    }

    private HoconArray Elements(int depth)
    {
        int line = _source.Line;
        var elements = new HoconArray();
        for (_source.SkipLines(); !_source.Take("]"); _source.SkipLines())
        {
            if (_source.AtEnd || _source.Next == '}') throw HoconScanner.Error(line, "'[' is never closed");
            elements.Add(Value(depth));
            _source.SkipLines();
            _source.Take(",");
        }

        return elements;
    }

    private int Checked(int depth) => depth <= DepthMax ? depth : throw _source.Error($"more than {DepthMax} levels of nesting");

    private static HoconValue ObjectAt(HoconValue parent, string key, int line) =>
        parent.GetChildObject(key) is { } child && child.IsObject() ? child : parent.GetObject().Items[key] = SourceValue.NewObject(line);

    /// <summary>Two objects merge. Otherwise the later value wins.</summary>
    private static void Assign(HoconValue parent, string key, HoconValue value)
    {
        if (value.IsObject() && parent.GetChildObject(key) is { } earlier && earlier.IsObject())
            foreach (var (name, child) in value.GetObject().Items) Assign(earlier, name, child);
        else
            parent.GetObject().Items[key] = value;
    }
}
