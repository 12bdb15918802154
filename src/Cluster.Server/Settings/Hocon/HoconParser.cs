using Akka.Configuration;
using Akka.Configuration.Hocon;
using Cluster.Commands.Collections;

namespace Cluster.Server.Settings.Hocon;

/// <summary>
/// Parses the HOCON of docs/operations/configuration.md. Akka's own parser has no line numbers and silently misreads mistakes: a stray
/// brace ends the file, and a missing value swallows the next line.
/// </summary>
internal sealed class HoconParser
{
    public const int DepthMax = 256;

    private readonly HoconScanner _source;
    private readonly HoconFiles? _files;

    /// <summary>The key below which this text is included.</summary>
    private readonly string[] _scope;

    /// <summary>The key whose value is being read.</summary>
    private readonly List<string> _key;

    private HoconParser(HoconScanner source, HoconFiles? files, string[] scope) =>
        (_source, _files, _scope, _key) = (source, files, scope, [.. scope]);

    /// <exception cref="FormatException">The text is invalid. The message has the line number.</exception>
    public static Config Parse(string text, HoconFiles? files = null, Func<string, string?>? variable = null)
    {
        var source = new HoconScanner(text);
        var root = SourceValue.NewObject(source.Line);
        new HoconParser(source, files, scope: []).Document(root, depth: 0);
        new HoconResolver(root, variable ?? Environment.GetEnvironmentVariable).Resolve(root, depth: 0);
        return root.ToConfig();
    }

    private void Document(HoconValue target, int depth)
    {
        _source.SkipLines();
        if (_source.Take("{")) Block(target, depth);
        else Entries(target, depth);
        _source.SkipLines();
        if (!_source.AtEnd) throw _source.Error(_source.Next == '}' ? "'}' closes nothing" : "text follows the last '}'");
    }

    private void Block(HoconValue target, int depth)
    {
        var line = _source.Line;
        Entries(target, depth);
        if (!_source.Take("}")) throw HoconScanner.Error(line, "'{' is never closed");
    }

    private void Entries(HoconValue target, int depth)
    {
        for (_source.SkipLines(); !_source.AtEnd && _source.Next != '}'; _source.SkipLines())
        {
            if (_source.TakeInclude()) Include(target, depth);
            else Entry(target, depth);
            _source.SkipBlanks();
            _source.Take(",");
        }
    }

    private void Entry(HoconValue target, int depth)
    {
        var line = _source.Line;
        var path = _source.Path();
        _key.AddRange(path);
        depth = Checked(depth + path.Count);
        foreach (string key in path[..^1]) target = ObjectAt(target, key, line);
        _source.SkipLines();
        if (_source.Take("{")) Block(ObjectAt(target, path[^1], line), depth);
        else if (_source.Take("=") || _source.Take(":")) Assign(target, path[^1], Value(depth));
        else throw HoconScanner.Error(line, "expected '=', ':' or '{' after the key");
        _key.RemoveRange(_key.Count - path.Count, path.Count);
    }

    private void Include(HoconValue target, int depth)
    {
        const string Forms = "expected include \"FILE\", include file(\"FILE\") or include required(\"FILE\")";
        bool isRequired = _source.TakeWord("required("), isFile = _source.TakeWord("file(");
        string name = _source.Next == '"' ? _source.Quoted() : throw _source.Error(Forms);
        _source.SkipBlanks();
        if ((isFile && !_source.TakeWord(")")) || (isRequired && !_source.TakeWord(")")) || !AtValueEnd) throw _source.Error(Forms);
        if (_files is null) throw _source.Error("only a file can include another");
        if (_files.Include(name, isRequired, _source.Line) is { } included)
            new HoconParser(included, _files, [.. _key]).Document(target, depth);
    }

    private SourceValue Value(int depth)
    {
        var value = new SourceValue(_source.Line);
        _source.SkipLines();
        // On a later line, anything but a bracket could be the next key.
        if (_source.AtEnd || AtValueEnd || (_source.Line != value.Line && _source.Next is not ('{' or '[')))
            throw HoconScanner.Error(value.Line, "the value is missing; write \"\" for none, and quote a value that begins with # or //");
        bool isUnquoted = _source.Next != '"';
        while (!AtValueEnd)
        {
            if (_source.Take("{")) return ObjectAfter(value.Parts, depth);
            value.Parts.Add(Part(depth));
        }

        if (isUnquoted && value.Parts is [ValuePart.Text only]) value.Doubt = DoubtAbout(only.Value);
        if (!isUnquoted && value.Parts is [_, .., ValuePart.Text last] && last.Value.Trim() == ";")
            value.Doubt = "includes the semicolon after its quotes; remove it";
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
        if (_source.Take("${"))
        {
            bool isOptional = _source.Take("?");
            var path = _source.Path();
            return _source.Take("}") ? new ValuePart.Substitution(path, isOptional, _scope) : throw _source.Error("'${' is never closed");
        }

        string text = _source.Unquoted(isKey: false);
        return text.Length > 0
            ? new ValuePart.Text(text, string.IsNullOrWhiteSpace(text))
            : throw _source.Error($"a value with '{_source.Next}' needs quotes");
    }

    private HoconArray Elements(int depth)
    {
        var line = _source.Line;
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

    private static HoconValue ObjectAt(HoconValue parent, string key, SourceLine line) =>
        parent.GetChildObject(key) is { } child && child.IsObject() ? child : parent.GetObject().Items[key] = SourceValue.NewObject(line);

    /// <summary>Two objects merge. Otherwise the later value wins.</summary>
    private static void Assign(HoconValue parent, string key, SourceValue value)
    {
        var earlier = (SourceValue?)parent.GetChildObject(key);
        if (value.IsObject() && earlier is not null && earlier.IsObject())
        {
            foreach (var (name, child) in value.GetObject().Items) Assign(earlier, name, (SourceValue)child);
            return;
        }

        parent.GetObject().Items[key] = value;
        while (value.Earlier is not null) value = value.Earlier;
        value.Earlier = earlier;
    }
}
