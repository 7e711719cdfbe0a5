namespace Quorate.Cli.Shell;

/// <summary>quorate completion: prints the script that lets a shell complete commands, options and paths.</summary>
internal static class Completion
{
    private static readonly Dictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _quorate() {
                # Clients choose the names of znodes, and bash inserts a completion as it is. So special characters are escaped.
                # Names are left out if a backslash does not protect them inside quotes or backquotes.
                # Bash replaces only the end of the word, $2, which begins after a colon or an equals sign.
                local line=${COMP_LINE:0:COMP_POINT} last='(\\.|[^\ ])*\\?$' word asked name
                [[ $line =~ $last ]] && word=${BASH_REMATCH[0]}
                asked=${word%%\\ *}
                line=${line%"$word"}${asked//\\/}
                COMPREPLY=()
                while IFS= read -r name; do
                    [[ $name == "$word"* ]] && COMPREPLY+=("${name#"${word%"$2"}"}")
                done < <(quorate "[suggest:${#line}]" "$line" 2>/dev/null | sed '/[$`\\!"'\'']/d; s/[][ #&()*;<>?^{|}~]/\\&/g')
            }
            complete -o default -F _quorate quorate
            """,
        ["zsh"] = """
            #compdef quorate
            _quorate() {
                local -a found
                found=("${(@f)$(quorate "[suggest:$CURSOR]" "$BUFFER" 2>/dev/null)}")
                # Inside backquotes, zsh removes the backslashes with which compadd protects these characters.
                [[ $PREBUFFER$LBUFFER == *\`* ]] && found=(${found:#*[\$\`\\\"]*})
                compadd -a found
            }
            compdef _quorate quorate
            """,
        ["fish"] = """
            complete -c quorate -f -a '(set -l line (commandline -cp)
                quorate "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null)'
            """,
    };

    public static Command Command()
    {
        var shell = new Argument<string>("SHELL") { Description = "bash, zsh or fish." };
        shell.AcceptOnlyFromAmong([.. Scripts.Keys]);
        var command = new Command("completion", """
            Prints a tab completion script for your shell. It completes commands, options and znode paths.

            For bash, add this to ~/.bashrc: source <(quorate completion bash)
            """) { shell };
        // The script literals inherit the line endings of this source file. Convert them to LF, because shells do not accept CRLF.
        command.SetAction(parsed => Console.Out.WriteLines(Scripts[parsed.GetRequiredValue(shell)].ReplaceLineEndings("\n")));
        return command;
    }
}
